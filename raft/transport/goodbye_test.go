package transport

import (
	"bufio"
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"

	"go.etcd.io/raft/v3/raftpb"
)

func TestGoodbyeFollowsPendingMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		s := newStream(here, nil, 0)
		s.send(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum()})
		s.sayGoodbye("")
		go s.serve(t.Context())
		in := bufio.NewReader(there)
		if m, err := readNext(in); m.GetType() != raftpb.MsgHeartbeat {
			t.Fatalf("%v, %v", m, err)
		}
		if _, err := readNext(in); !errors.Is(err, goodbyeError{}) {
			t.Fatal(err)
		}
	})
}

func TestUnreadGoodbyeDoesNotHoldUpAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, _ := net.Pipe()
		s := newStream(here, nil, 0)
		s.sayGoodbye("")
		ctx, cancel := context.WithTimeout(t.Context(), 2*goodbyeTimeout)
		defer cancel()
		s.serve(ctx)
		if ctx.Err() != nil {
			t.Error("the stream has waited for its peer")
		}
	})
}

func TestFailureOfAPeerIsShortAndPrintable(t *testing.T) {
	for sent, want := range map[string]string{
		"sync /données: I/O error":  "sync /données: I/O error",
		"a\r\nb\x1b[2Jc\u202ed\xff": "a b [2Jc d?",
		strings.Repeat("x", 1<<20):  strings.Repeat("x", maxFailure),
	} {
		if got := readGoodbye(strings.NewReader(sent)).failure; got != want {
			t.Errorf("got %.500q, want %q", got, want)
		}
	}
}

func TestPeerLearnsOfAFailure(t *testing.T) {
	nodes := startNodes(t, 2)
	a, b := nodes[0], nodes[1]
	failures := make(chan string, 1)
	a.cfg.Failure = func() string { return "the disk has failed" }
	b.cfg.Left = func(_ uint64, _ bool, failure string) { failures <- failure }
	b.SetKind(a.id, Pando)
	b.awaitPresence(a.id, 1)
	a.Stop()
	if got := receive(t, "the failure", failures); got != a.cfg.Failure() {
		t.Errorf("the failure is %q", got)
	}
}

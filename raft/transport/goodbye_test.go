package transport

import (
	"bufio"
	"context"
	"errors"
	"net"
	"testing"
	"testing/synctest"

	"go.etcd.io/raft/v3/raftpb"
)

func TestGoodbyeFollowsPendingMessages(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, there := net.Pipe()
		s := newStream(here, nil, 0)
		s.send(&raftpb.Message{Type: raftpb.MsgHeartbeat.Enum()})
		s.sayGoodbye()
		go s.serve(t.Context())
		in := bufio.NewReader(there)
		if m, err := readNext(in); m.GetType() != raftpb.MsgHeartbeat {
			t.Fatalf("%v, %v", m, err)
		}
		if _, err := readNext(in); !errors.Is(err, errGoodbye) {
			t.Fatal(err)
		}
	})
}

func TestUnreadGoodbyeDoesNotHoldUpAStop(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		here, _ := net.Pipe()
		s := newStream(here, nil, 0)
		s.sayGoodbye()
		ctx, cancel := context.WithTimeout(t.Context(), 2*goodbyeTimeout)
		defer cancel()
		s.serve(ctx)
		if ctx.Err() != nil {
			t.Error("the stream has waited for its peer")
		}
	})
}

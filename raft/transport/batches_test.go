package transport

import (
	"io"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"go.etcd.io/raft/v3/raftpb"

	"pando/internal/network/socket"
	"pando/test/harness/need"
)

func batchOf(number uint64, size int) *raftpb.Message {
	m := appendOf(1, 2, size)
	m.Type, m.Index, m.Commit = raftpb.MsgProp.Enum(), &number, new(uint64(1))
	return m
}

func TestBatchIsNotQueuedTwice(t *testing.T) {
	a, _ := pandoPair(t)
	a.cfg.Silence = time.Hour
	connect := func() *stream {
		here, _ := net.Pipe()
		s := newStream(here, nil, 0)
		a.held.replace(2, &presence{end: s.end, stream: s})
		return s
	}
	s := connect()
	queued := func(m *raftpb.Message) bool {
		before := s.position()
		a.Send([]*raftpb.Message{m})
		return s.position() > before
	}
	if !queued(batchOf(1, 900_000)) || !queued(batchOf(2, 1)) {
		t.Fatal("a new batch is dropped")
	}
	if queued(batchOf(1, 900_000)) || queued(batchOf(2, 1)) {
		t.Error("a copy waits behind the first")
	}
	s = connect()
	if !queued(batchOf(1, 900_000)) {
		t.Error("a batch that was lost with its connection is not repeated")
	}
	if !queued(mutate(batchOf(1, 1), func(m *raftpb.Message) { *m.Term++ })) {
		t.Error("the first batch of the next term is dropped")
	}
}

// The leader drops a batch when its queue is full, so one that has arrived has to be repeated too.
func TestBatchIsRepeatedAfterItHasLeft(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var b batches
		sent := map[uint64]int{}
		tick := time.Tick(100 * time.Millisecond)
		for range 40 {
			for _, m := range []*raftpb.Message{batchOf(1, 900_000), batchOf(2, 100)} {
				if !b.underWay(m) {
					b.note(m, nil)
					sent[m.GetIndex()]++
				}
			}
			<-tick
		}
		if sent[1] != 3 || sent[2] != 40 {
			t.Errorf("%d copies of a large batch and %d of a small one", sent[1], sent[2])
		}
		b.underWay(mutate(batchOf(3, 1), func(m *raftpb.Message) { m.Commit = m.Index }))
		if len(b.sent) > 0 {
			t.Errorf("%d applied batches are remembered", len(b.sent))
		}
	})
}

func TestBatchInTheKernelIsUnderWay(t *testing.T) {
	need.Test(t, need.Linux())
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	here, err := net.Dial("tcp", l.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	s := newStream(socket.Direct(here), nil, time.Minute)
	defer s.end()
	underWay := func() bool {
		carried, _ := s.carries(s.position())
		return carried
	}
	for !underWay() && s.send(batchOf(1, 1000)) { // until the receiver's buffer is full
	}
	if len(s.pending) > 0 {
		t.Fatal("a batch counts as delivered when the kernel has taken it")
	}
	there, err := l.Accept()
	if err != nil {
		t.Fatal(err)
	}
	defer there.Close()
	if _, err := io.CopyN(io.Discard, there, s.position()); err != nil {
		t.Fatal(err)
	}
	await(t, "the acknowledgement", func() bool { return !underWay() })
}

package transport

import (
	"context"
	"testing"

	"go.etcd.io/raft/v3/raftpb"
)

func TestCarriesEntriesUntilTheyArrive(t *testing.T) {
	nodes := startNodes(t, 2)
	a, b := nodes[0], nodes[1]
	b.SetKind(a.id, Pando)
	b.awaitPresence(a.id, 1)
	busy, resume := context.WithCancel(t.Context())
	defer resume()
	b.h.setProcess(func(context.Context, *raftpb.Message) error { // b reads nothing meanwhile
		<-busy.Done()
		return nil
	})
	await(t, "a heartbeat to be sent", func() bool { return a.held.send(heartbeat(a.id, b.id, 1)) })
	if a.held.streamTo(b.id).entriesEnd.Load() != 0 {
		t.Error("a heartbeat counts as entries")
	}
	large := heartbeat(a.id, b.id, 1)
	large.Type = raftpb.MsgApp.Enum()
	large.Entries = []*raftpb.Entry{{Index: new(uint64(1)), Term: large.Term, Data: make([]byte, 4<<20)}}
	a.held.send(large)
	if !a.Carries(b.id) {
		t.Error("unread entries count as delivered")
	}
	resume()
	await(t, "the entries to arrive", func() bool { return !a.Carries(b.id) })
}

package clock

import (
	"context"
	"errors"
	"net/http"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/store"
)

// unanswered is member 1 of three, whose calls all get one status.
type unanswered struct {
	leader  uint64
	status  int
	quorum  bool // its log works
	timeout time.Duration
}

var errTimeout = errors.New("timed out")

func (u unanswered) Status() raft.Status                    { return raft.Status{MemberID: 1, Term: 1} }
func (u unanswered) Voters() []uint64                       { return []uint64{1, 2, 3} }
func (u unanswered) WatchLeader() (uint64, <-chan struct{}) { return u.leader, nil }
func (u unanswered) CatchUp(context.Context) bool           { return u.quorum }
func (u unanswered) RequestTimeout() time.Duration          { return u.timeout }
func (u unanswered) WhyNoWrite(time.Time) error             { return errTimeout }
func (u unanswered) Handle(string, peer.Answer)             {}

func (u unanswered) Ask(context.Context, uint64, string, peer.Reuse, []byte) (int, []byte, error) {
	return u.status, nil, nil
}

func (u unanswered) LeadsIn() uint64 {
	if u.leader == 1 {
		return 1
	}
	return 0
}

func (u unanswered) Ready() <-chan struct{} {
	ready := make(chan struct{})
	close(ready)
	return ready
}

func TestOnlyAMemberWithoutAQuorumLosesItsWrites(t *testing.T) {
	var running sync.WaitGroup
	defer running.Wait()
	for m, want := range map[unanswered]error{
		{1, http.StatusNotFound, false, time.Minute}:              nil, // beside etcd
		{2, http.StatusNotFound, false, time.Minute}:              nil,
		{1, http.StatusBadGateway, true, time.Minute}:             nil,
		{2, http.StatusBadGateway, true, time.Minute}:             nil,
		{1, http.StatusBadGateway, false, patience + time.Second}: errTimeout,
		{2, http.StatusBadGateway, false, patience + time.Second}: errTimeout,
	} {
		ctx, stop := context.WithCancel(t.Context())
		c := New(ctx)
		c.Start(Options{m, store.New(store.Options{}), m, func(uint64) bool { return true }, zap.NewNop()})
		running.Go(func() { c.Run(ctx) })
		running.Go(func() {
			defer stop()
			if _, err := c.Await(ctx); !errors.Is(err, want) {
				t.Errorf("%+v: %v", m, err)
			}
		})
	}
}

// BenchmarkPut is what the agreed time adds to a PUT that replaces a TTL: it is stamped once, and
// shown for both nodes of the event.
func BenchmarkPut(b *testing.B) {
	c, now := New(b.Context()), host.Now()
	c.update((*state).grant)
	for b.Loop() {
		c.Differs()
		for range 3 {
			c.At(now)
		}
	}
}

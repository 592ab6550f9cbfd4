package httpapi

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"pando/eventhistory"
	"pando/internal/member/txn"
	"pando/store"
)

// lone is a Server without replication: a command is applied by whoever brings it.
type lone struct {
	store *store.Store

	mu    sync.Mutex
	index uint64 // of the raft log

	// What a test may set before it serves.
	fail  error // of Do and ReadBarrier
	ready error // of WaitReady
	// barrier, if it is not nil, is called by the next ReadBarrier.
	barrier func()
	leader  uint64
	crowded bool
	sick    bool
	others  []string

	refusal error    // of a change of the membership
	changes []string // of the membership
}

var testTime = time.Date(2026, 11, 24, 12, 0, 0, 500_000_000, time.UTC)

func fixedTime() time.Time { return testTime }

// newLone returns a member as a fresh cluster of one has it: the next write gets index 4.
func newLone(t testing.TB, o store.Options) *lone {
	s := &lone{store: store.New(o), leader: 0xc1}
	for _, c := range []store.Command{
		{Method: "PUT", Path: "/0/members/c1/raftAttributes", Val: `{"peerURLs":["http://127.0.0.1:2380"]}`},
		{Method: "PUT", Path: "/0/members/c1/attributes", Val: `{"name":"one","clientURLs":["http://127.0.0.1:2379"]}`},
		{Method: "PUT", Path: "/0/version", Val: "2.3.0"},
	} {
		if r, err := s.Do(t.Context(), c); err != nil || r.Err != nil {
			t.Fatal(err, r.Err)
		}
	}
	return s
}

func (s *lone) Do(_ context.Context, c store.Command) (store.Result, error) {
	if s.fail != nil {
		return store.Result{}, s.fail
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	c.ID = s.index
	c, err := store.Unmarshal(c.Marshal())
	if err != nil {
		return store.Result{}, err
	}
	r := s.store.Apply(s.index, 1, c)
	s.store.Publish(s.index, 1)
	s.store.Notify()
	return r, nil
}

func (s *lone) DoThen(c store.Command, then func(store.Result, Timing, error)) error {
	r, err := s.Do(context.Background(), c)
	if err == nil {
		go then(r, Timing{}, nil)
	}
	return err
}

func (s *lone) Crowded() bool { return s.crowded }

func (s *lone) ReadBarrier(context.Context) error {
	if barrier := s.barrier; barrier != nil {
		s.barrier = nil
		barrier()
	}
	return s.fail
}

// expire does what the leader's clock does.
func (s *lone) expire(t *testing.T, at time.Time) {
	t.Helper()
	if _, err := s.Do(t.Context(), store.Command{Method: "SYNC", Time: at.UnixNano()}); err != nil {
		t.Fatal(err)
	}
}

func (s *lone) WaitReady(context.Context) error { return s.ready }
func (s *lone) View() *store.View               { return s.store.View() }
func (s *lone) ClusterID() uint64               { return 0xabc }
func (s *lone) MemberID() uint64                { return 0xc1 }
func (s *lone) Leader() uint64                  { return s.leader }
func (s *lone) Healthy() bool                   { return !s.sick }
func (s *lone) NotPando() []string              { return s.others }

func (s *lone) Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error) {
	return s.store.Watch(targets, stream, waitIndex, wake)
}

func (s *lone) AddMember(_ context.Context, urls []string) (store.Member, error) {
	s.changes = append(s.changes, fmt.Sprint("add ", urls))
	return store.Member{ID: 0xbeef, PeerURLs: urls}, s.refusal
}

func (s *lone) UpdateMember(_ context.Context, id uint64, urls []string) error {
	s.changes = append(s.changes, fmt.Sprintf("update %x %v", id, urls))
	return s.refusal
}

func (s *lone) RemoveMember(_ context.Context, id uint64) error {
	s.changes = append(s.changes, fmt.Sprintf("remove %x", id))
	return s.refusal
}

// batch applies commands, and publishes them together.
func (s *lone) batch(commands ...store.Command) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range commands {
		s.index++
		s.store.Apply(s.index, 1, c)
	}
	s.store.Publish(s.index, 1)
	s.store.Notify()
}

// transacting is a lone member with transactions, which pass through their encoding.
type transacting struct{ *lone }

func (transacting) MaxTxnOps() int { return 8 }

func (s transacting) Transact(_ context.Context, ops txn.Ops) (txn.Result, error) {
	_, ops, err := txn.Unmarshal(ops.Marshal(1))
	s.index++
	defer s.store.Publish(s.index, 1)
	return ops.Apply(s.store), err
}

package apitest

import (
	"context"
	"fmt"
	"sync"
	"testing"
	"time"

	"pando/eventhistory"
	"pando/internal/security/access"
	"pando/raft"
	"pando/store"
	"pando/store/txn"
)

// Member is a Server without replication: a command is applied by whoever brings it.
type Member struct {
	Store *store.Store

	mu    sync.Mutex
	index uint64 // of the raft log

	// What a test may set before it serves.
	Fail     error // of Do and ReadBarrier
	NotReady error // of WaitReady
	// Barrier, if it is not nil, is called by the next ReadBarrier.
	Barrier   func()
	LeaderID  uint64
	IsCrowded bool
	Sick      bool

	Refusal error    // of a change of the membership
	Changes []string // of the membership
}

// Time is when the clock of a Rig stands still.
var Time = time.Date(2026, 11, 24, 12, 0, 0, 500_000_000, time.UTC)

// Now returns Time.
func Now() time.Time { return Time }

// NewMember returns a member as a fresh cluster of one has it: the next write gets index 4.
func NewMember(t testing.TB, o store.Options) *Member {
	s := &Member{Store: store.New(o), LeaderID: 0xc1}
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

// Do implements httpapi.Server.
func (s *Member) Do(_ context.Context, c store.Command) (store.Result, error) {
	if s.Fail != nil {
		return store.Result{}, s.Fail
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.index++
	c.ID = s.index
	c, err := store.Unmarshal(c.Marshal())
	if err != nil {
		return store.Result{}, err
	}
	r := s.Store.Apply(s.index, 1, c)
	s.Store.Publish(s.index, 1)
	s.Store.Notify()
	return r, nil
}

// Write implements httpapi.Server.
func (s *Member) Write(ctx context.Context, c store.Command, _ *access.Admission) (store.Result, raft.Timing, error) {
	r, err := s.Do(ctx, c)
	return r, raft.Timing{}, err
}

// WriteThen implements httpapi.Server.
func (s *Member) WriteThen(c store.Command, _ *access.Admission, then func(store.Result, raft.Timing, error)) error {
	r, err := s.Do(context.Background(), c)
	if err == nil {
		go then(r, raft.Timing{}, nil)
	}
	return err
}

// Crowded implements httpapi.Server.
func (s *Member) Crowded() bool { return s.IsCrowded }

// ReadBarrier implements httpapi.Server.
func (s *Member) ReadBarrier(context.Context) error {
	if barrier := s.Barrier; barrier != nil {
		s.Barrier = nil
		barrier()
	}
	return s.Fail
}

// Expire does what the leader's clock does.
func (s *Member) Expire(t *testing.T, at time.Time) {
	t.Helper()
	if _, err := s.Do(t.Context(), store.Command{Method: "SYNC", Time: at.UnixNano()}); err != nil {
		t.Fatal(err)
	}
}

// WaitReady implements httpapi.Server.
func (s *Member) WaitReady(context.Context) error { return s.NotReady }

// View implements httpapi.Server.
func (s *Member) View() *store.View { return s.Store.View() }

// ClusterID implements httpapi.Server.
func (s *Member) ClusterID() uint64 { return 0xabc }

// MemberID implements httpapi.Server.
func (s *Member) MemberID() uint64 { return 0xc1 }

// Leader implements httpapi.Server.
func (s *Member) Leader() uint64 { return s.LeaderID }

// LastLeader implements httpapi.Server.
func (s *Member) LastLeader() uint64 { return s.LeaderID }

// Led implements httpapi.Server.
func (s *Member) Led() context.Context { return context.Background() }

// CutOff implements httpapi.Server.
func (s *Member) CutOff() bool { return false }

// CatchingUp implements httpapi.Server.
func (s *Member) CatchingUp() bool { return false }

// SendsElsewhere implements httpapi.Server.
func (s *Member) SendsElsewhere() bool { return false }

// AwaitMemberList implements httpapi.Server.
func (s *Member) AwaitMemberList(context.Context, time.Duration) error { return nil }

// ListedMembers implements httpapi.Server.
func (s *Member) ListedMembers() []store.Member { return s.View().Members() }

// MemberRole implements httpapi.Server.
func (s *Member) MemberRole(uint64) string { return "" }

// Healthy implements httpapi.Server.
func (s *Member) Healthy() bool { return !s.Sick }

// NotPando implements httpapi.Server.
func (s *Member) NotPando() []string { return nil }

// Watch implements httpapi.Server.
func (s *Member) Watch(targets []eventhistory.Target, stream bool, waitIndex uint64, wake func()) (*eventhistory.Watcher, error) {
	return s.Store.Watch(targets, stream, waitIndex, wake)
}

// AddMember only notes the change.
func (s *Member) AddMember(_ context.Context, urls []string) (store.Member, error) {
	s.Changes = append(s.Changes, fmt.Sprint("add ", urls))
	return store.Member{ID: 0xbeef, PeerURLs: urls}, s.Refusal
}

// UpdateMember only notes the change.
func (s *Member) UpdateMember(_ context.Context, id uint64, urls []string) error {
	s.Changes = append(s.Changes, fmt.Sprintf("update %x %v", id, urls))
	return s.Refusal
}

// RemoveMember only notes the change.
func (s *Member) RemoveMember(_ context.Context, id uint64) error {
	s.Changes = append(s.Changes, fmt.Sprintf("remove %x", id))
	return s.Refusal
}

// Batch applies commands, and publishes them together.
func (s *Member) Batch(commands ...store.Command) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range commands {
		s.index++
		s.Store.Apply(s.index, 1, c)
	}
	s.Store.Publish(s.index, 1)
	s.Store.Notify()
}

// MaxTxnOps implements httpapi.Server.
func (*Member) MaxTxnOps() int { return 8 }

// Transact implements httpapi.Server. The operations pass through their encoding.
func (s *Member) Transact(_ context.Context, ops txn.Ops, _ *access.Admission) (txn.Result, raft.Timing, error) {
	_, ops, err := txn.Unmarshal(ops.Marshal(1))
	s.index++
	defer s.Store.Publish(s.index, 1)
	return ops.Apply(s.Store), raft.Timing{}, err
}

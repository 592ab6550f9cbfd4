package v3

import (
	"bytes"
	"context"
	"errors"
	"net/http"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/pkg/v3/traceutil"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"pando/raft"
	"pando/store"
)

// stalled is a member whose state machine never finishes an entry.
type stalled struct {
	Member
	status raft.Status

	confirm   func() error // is ConfirmLeader
	unapplied []*raftpb.Entry
	alone     int // for so many calls of Current
}

func (m *stalled) ConfirmLeader(context.Context) error { return m.confirm() }

func (m *stalled) Unapplied() []*raftpb.Entry { return m.unapplied }

func (m *stalled) Current() bool {
	m.alone--
	return m.alone >= 0
}

func (m *stalled) Status() raft.Status { return m.status }

func (*stalled) ReadBarrier(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

// AskV3 gets the refusal of a transport that has not heard of this member yet.
func (*stalled) AskV3(context.Context, uint64, []byte) (int, []byte, error) {
	return http.StatusNotFound, []byte("error sender not found"), nil
}

// TestRenewalsDuringASlowEntry: renewals need the word of a quorum, but neither the state machine
// nor the file.
func TestRenewalsDuringASlowEntry(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.Lessor().Promote(0)
	if _, err := d.Lessor().Grant(1, 600); err != nil {
		t.Fatal(err)
	}
	defer d.KV().Write(traceutil.TODO()).End() // it holds the file's lock
	leading := raft.Status{MemberID: 1, Leader: 1, Term: 7}
	for name, c := range map[string]struct {
		then   raft.Status
		quorum error
		want   []int64
	}{
		"confirmed":     {leading, nil, []int64{600, leaseUndecided}},
		"no quorum":     {leading, context.DeadlineExceeded, nil},
		"deposed":       {raft.Status{MemberID: 1, Leader: 2, Term: 8}, nil, nil},
		"elected again": {raft.Status{MemberID: 1, Leader: 1, Term: 9}, nil, nil},
	} {
		m := &stalled{status: leading}
		s := &primary{lapses: newLapses(), core: &core{member: m, db: d}}
		s.term.Store(leading.Term)
		m.confirm = func() error {
			m.status = c.then
			return c.quorum
		}
		got, err := s.renewHere(t.Context(), []int64{1, 2})
		if !slices.Equal(got.TTLs, c.want) || (err == nil) != (c.want != nil) {
			t.Errorf("%s: %v, %v, want %v", name, got, err, c.want)
		}
	}
}

// TestRenewalAlone: the renewer decides, unless a live lease is renewed at the only member.
func TestRenewalAlone(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.Lessor().Promote(0)
	if _, err := d.Lessor().Grant(1, 600); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		id    int64
		term  uint64
		alone int // for so many looks
		want  bool
	}{
		"alone":            {1, 7, 2, true},
		"unknown lease":    {2, 7, 2, false},
		"in a cluster":     {1, 7, 0, false},
		"joined meanwhile": {1, 7, 1, false},
		"elected again":    {1, 9, 2, false},
	} {
		p := &primary{lapses: newLapses(), core: &core{member: &stalled{status: raft.Status{Term: c.term}, alone: c.alone}, db: d}}
		p.term.Store(7)
		r := &renewal{id: c.id}
		if got := p.renewAlone(r); got != c.want || got && r.ttl != 600 {
			t.Errorf("%s: %t, TTL %d", name, got, r.ttl)
		}
	}
}

// TestRenewalBehindARevocation: a follower has acknowledged the end of a lease, which the leader
// has not applied yet.
func TestRenewalBehindARevocation(t *testing.T) {
	d := opened(t, filepath.Join(t.TempDir(), "db"), 4)
	d.Lessor().Promote(0)
	for _, id := range []lease.LeaseID{1, 2} {
		if _, err := d.Lessor().Grant(id, 600); err != nil {
			t.Fatal(err)
		}
	}
	revoke, err := proto.Marshal(&pb.InternalRaftRequest{
		Header: &pb.RequestHeader{ID: 7}, LeaseRevoke: &pb.LeaseRevokeRequest{ID: 2},
	})
	if err != nil {
		t.Fatal(err)
	}
	v2 := store.Command{Method: store.MethodPut, Path: "/1/k", Expiration: 1}
	m := &stalled{
		status: raft.Status{MemberID: 1, Leader: 1, Term: 7}, confirm: func() error { return nil },
		unapplied: []*raftpb.Entry{{}, {Data: v2.Marshal()}, {Data: revoke}},
	}
	s := &primary{lapses: newLapses(), core: &core{member: m, db: d}}
	s.term.Store(7)
	got, err := s.renewHere(t.Context(), []int64{1, 2})
	if err != nil || !slices.Equal(got.TTLs, []int64{600, leaseUndecided}) {
		t.Errorf("%v, %v", got, err)
	}
}

// TestRefusedQuestionEndsNoLease: the transport's 404 does not say that a lease is gone.
func TestRefusedQuestionEndsNoLease(t *testing.T) {
	s := newRenewer(&core{member: &stalled{}}, nil)
	if got, err := s.askToRenew(t.Context(), 2, []int64{1}); !errors.Is(err, lease.ErrNotPrimary) {
		t.Errorf("%v, %v", got, err)
	}
}

// besideOldLeader is a member whose leader knows no batches, takes its time, and fails at some moment.
type besideOldLeader struct {
	Member
	fails time.Time
}

func (*besideOldLeader) Status() raft.Status { return raft.Status{MemberID: 1, Leader: 2} }

func (m *besideOldLeader) AskV3(_ context.Context, _ uint64, question []byte) (int, []byte, error) {
	time.Sleep(200 * time.Millisecond)
	switch {
	case time.Now().After(m.fails):
		return 0, nil, context.DeadlineExceeded
	case bytes.Contains(question, []byte("batch")):
		return http.StatusNotFound, nil, nil
	}
	return http.StatusOK, []byte(`{"seconds":600}`), nil
}

// TestBurstAtASlowLeader: renewals time out when the leader is silent, not while they wait their turn.
func TestBurstAtASlowLeader(t *testing.T) {
	for lasts, want := range map[time.Duration]error{time.Hour: nil, 7 * time.Second: context.DeadlineExceeded} {
		synctest.Test(t, func(t *testing.T) {
			s := newRenewer(&core{member: &besideOldLeader{fails: time.Now().Add(lasts)}, life: t.Context()}, nil)
			var last *renewal
			for range readAhead { // 13 seconds of work
				last = &renewal{id: 1, deadline: time.Now().Add(s.leaderPatience()), done: make(chan struct{})}
				s.renewals <- last
			}
			go s.renewLeases()
			if <-last.done; !errors.Is(last.err, want) {
				t.Errorf("with a leader that lasts %v: %v, want %v", lasts, last.err, want)
			}
		})
	}
}

func TestRenewalsGatherOnlyRightAfterARound(t *testing.T) {
	const step = maxGather / 10 // between two renewals
	for name, c := range map[string]struct {
		last round
		ago  time.Duration
		want int
	}{
		"as many as last time":    {round{renewals: 4, took: time.Second}, 0, 4},
		"but not for ever":        {round{renewals: 99, took: time.Second}, step / 2, 10},
		"not after a pause":       {round{renewals: 4, took: time.Second}, maxGather, 1},
		"not after a cheap round": {round{renewals: 4, took: minGather / 2}, 0, 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			s := &renewer{renewals: make(chan *renewal, 20)}
			var client sync.WaitGroup
			defer client.Wait()
			client.Go(func() {
				for range cap(s.renewals) {
					time.Sleep(step)
					s.renewals <- &renewal{}
				}
			})
			c.last.ended = time.Now().Add(-c.ago)
			if got := len(s.gather([]*renewal{{}}, c.last)); got != c.want {
				t.Errorf("%s: %d renewals, want %d", name, got, c.want)
			}
		})
	}
}

package v3

import (
	"context"
	"errors"
	"math/rand/v2"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.etcd.io/etcd/server/v3/lease"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft"
	"pando/test/harness/seeds"
)

const modelTTL = 3 * time.Second

// leaseModel is member 1 of a cluster, as its primary sees it. It knows when each lease really ends.
type leaseModel struct {
	Member
	t  *testing.T
	db *v3db.Database

	mu      sync.Mutex
	status  raft.Status
	changed chan struct{} // closed by the next election
	cutOff  bool          // the member reaches no quorum, and may not know that it has been replaced
	ends    map[int64]time.Time
}

func (m *leaseModel) Current() bool           { return false }
func (m *leaseModel) NextID() uint64          { return 1 }
func (m *leaseModel) Opened() <-chan struct{} { return always }

func (m *leaseModel) Status() raft.Status {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status
}

func (m *leaseModel) WatchLeader() (uint64, <-chan struct{}) {
	m.mu.Lock()
	defer m.mu.Unlock()
	return m.status.Leader, m.changed
}

func (m *leaseModel) ReadBarrier(ctx context.Context) error {
	m.mu.Lock()
	cutOff := m.cutOff
	m.mu.Unlock()
	if !cutOff {
		return nil
	}
	wait.Sleep(ctx, 7*time.Second)
	return context.DeadlineExceeded
}

func (m *leaseModel) ConfirmLeader(ctx context.Context) error { return m.ReadBarrier(ctx) }

func (m *leaseModel) Unapplied() []*raftpb.Entry { return nil }

// ProposeAsLeader applies the end of a lease, and checks that the lease's time is over.
func (m *leaseModel) ProposeAsLeader(_ context.Context, term, _ uint64, data []byte) (any, error) {
	m.mu.Lock()
	defer m.mu.Unlock()
	var r pb.InternalRaftRequest
	if err := proto.Unmarshal(data, &r); err != nil || m.cutOff || term != m.status.Term {
		return nil, errors.Join(err, context.DeadlineExceeded)
	}
	id := r.LeaseRevoke.GetID()
	if left := time.Until(m.ends[id]); left > 0 {
		m.t.Errorf("lease %d is ended %v early", id, left)
	}
	delete(m.ends, id)
	return &apply.Result{Err: m.db.Lessor().Revoke(lease.LeaseID(id))}, nil
}

// elect begins a term. The new leader gives each lease its whole TTL again.
func (m *leaseModel) elect(leader uint64) {
	m.status.Leader, m.cutOff = leader, false
	m.status.Term++
	close(m.changed)
	m.changed = make(chan struct{})
	for id := range m.ends {
		m.ends[id] = time.Now().Add(modelTTL)
	}
}

// step lets one random thing happen. A member that is cut off returns only through an election.
func (m *leaseModel) step(random *rand.Rand, id int64) {
	m.mu.Lock()
	defer m.mu.Unlock()
	switch event := random.IntN(6); {
	case event == 0:
		m.elect(1 + random.Uint64N(2))
	case event == 1:
		m.cutOff = true
	case !m.cutOff:
		if _, err := m.db.Lessor().Grant(lease.LeaseID(id), int64(modelTTL.Seconds())); err != nil {
			m.t.Error(err)
		}
		m.ends[id] = time.Now().Add(modelTTL)
	}
}

// Leaders change and are cut off at random. No lease ends early, and all end under a lasting leader.
func TestLeasesLastUnderRandomElections(t *testing.T) {
	random := seeds.Rand(t)
	synctest.Test(t, func(t *testing.T) {
		m := &leaseModel{
			t: t, db: opened(t, filepath.Join(t.TempDir(), "db"), 4),
			status: raft.Status{MemberID: 1}, changed: make(chan struct{}), ends: map[int64]time.Time{},
		}
		life, stop := context.WithCancel(context.WithValue(t.Context(), ownKey{}, true))
		c := &core{member: m, db: m.db, options: Options{Observer: uncounted{}}, log: zap.NewNop(), life: life}
		c.options.RequestBytes = 1 << 20
		p := &primary{lapses: newLapses(), core: c, proposer: &proposer{c, &callers{core: c}, v3db.NewPreflight(m.db, m)}}
		c.wg.Go(p.endLeases)
		defer c.wg.Wait()
		defer stop()

		for id := range int64(400) {
			m.step(random, id+1)
			synctest.Sleep(time.Duration(random.Int64N(int64(modelTTL))))
		}
		m.mu.Lock()
		m.elect(1)
		m.mu.Unlock()
		synctest.Sleep(10 * modelTTL)
		if len(m.ends) > 0 {
			t.Errorf("%d leases have not ended", len(m.ends))
		}
	})
}

// uncounted is an Observer that ignores the end of a lease.
type uncounted struct{ Observer }

func (uncounted) LeaseExpired() {}

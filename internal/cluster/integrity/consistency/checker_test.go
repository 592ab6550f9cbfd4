package consistency

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/internal/network/peer"
	"pando/internal/v3db"
	"pando/store"
)

// rig is members whose log is a function call, so that time can be simulated.
type rig struct {
	members []*member
	mu      sync.Mutex
	leader  uint64
	entries uint64
}

type member struct {
	*rig
	*Checker
	id    uint64
	store *store.Store
	value string
	serve peer.Answer
}

// newRig starts one member for each value of a key. One with "frozen" never answers, and one with
// "old" knows no reports.
func newRig(t *testing.T, values ...string) *rig {
	r := &rig{leader: 1}
	for i, value := range values {
		dir := t.TempDir()
		if err := os.Mkdir(filepath.Join(dir, "member"), 0o700); err != nil {
			t.Fatal(err)
		}
		s := store.New(store.Options{})
		put := func(path, value string) { s.Apply(0, 0, store.Command{Method: "PUT", Path: path, Val: value}) }
		for id := range values {
			put(fmt.Sprintf("/0/members/%d/raftAttributes", id+1), "{}")
			put(fmt.Sprintf("/0/members/%d/attributes", id+1), `{"pando":3}`)
		}
		put("/1/k", value)
		s.Publish(0, 0)
		c := New(Options{
			AtStart: true, Every: time.Minute, Election: time.Second, DataDir: dir, Logger: zap.NewNop(),
			Damage: func() error { return nil },
		})
		r.members = append(r.members, &member{r, c, uint64(i + 1), s, value, nil})
	}
	for _, m := range r.members {
		if err := m.Start(m, m); err != nil {
			t.Fatal(err)
		}
		t.Cleanup(m.Close)
	}
	return r
}

func (r *rig) locked(do func()) {
	r.mu.Lock()
	defer r.mu.Unlock()
	do()
}

func (m *member) MemberID() uint64               { return m.id }
func (m *member) Learners() []uint64             { return nil }
func (m *member) View() *store.View              { return m.store.View() }
func (m *member) Quarantine(ctx context.Context) { <-ctx.Done() }

func (r *rig) Leader() (id uint64) {
	r.locked(func() { id = r.leader })
	return id
}

func (r *rig) Do(context.Context, store.Command) (store.Result, error) {
	r.locked(func() {
		r.entries++
		for _, m := range r.members {
			m.Checkpoint(m.store.AppliedView(r.entries, 1), &v3db.Database{})
		}
	})
	return store.Result{}, nil
}

func (m *member) Handle(_ string, answer peer.Answer) { m.serve = answer }

func (r *rig) Ask(ctx context.Context, id uint64, _ string, _ peer.Reuse, question []byte) (int, []byte, error) {
	switch r.members[id-1].value {
	case "frozen":
		<-ctx.Done()
		return 0, nil, ctx.Err()
	case "old":
		return http.StatusNotFound, nil, nil
	}
	status, answer := r.members[id-1].serve(ctx, question)
	return status, answer, nil
}

func TestFirstCheck(t *testing.T) {
	for _, c := range []struct {
		values      []string
		quarantined bool
		within      time.Duration
	}{
		{[]string{"a", "a", "frozen"}, false, 0},
		{[]string{"a", "old", "old"}, false, 0},
		{[]string{"a", "old", "frozen"}, false, 2 * time.Second},
		{[]string{"a", "b", "frozen"}, false, 5 * time.Second},
		{[]string{"a", "b", "b", "b", "frozen"}, true, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, began := newRig(t, c.values...).members[0], time.Now()
			m.FirstCheck()
			if took := time.Since(began); took > c.within || (m.Refusal() != nil) != c.quarantined {
				t.Errorf("%v: after %v: %v", c.values, took, m.Refusal())
			}
		})
	}
}

func TestMembersStartTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var starts sync.WaitGroup
		for _, m := range newRig(t, "a", "b", "a").members {
			starts.Go(func() {
				m.FirstCheck()
				if err := m.MaySendSnapshot(3); (err != nil) != (m.value == "b") {
					t.Errorf("member %d: %v", m.id, err)
				}
			})
		}
		starts.Wait()
	})
}

// hashing is a peer that always answers at once that it is not done.
type hashing struct {
	*member
	asked int
}

func (h *hashing) Ask(context.Context, uint64, string, peer.Reuse, []byte) (int, []byte, error) {
	if h.asked++; h.asked > 100 {
		return 0, nil, context.Canceled
	}
	return statusHashing, nil, nil
}

func TestFetchEndsWithItsRound(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	peer := &hashing{}
	c := &Checker{peers: peer}
	if c.fetch(ctx, 2, 1); peer.asked > 1 {
		t.Errorf("the peer was asked %d times", peer.asked)
	}
}

func TestFirstCheckIsMadeUpFor(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r, began := newRig(t, "a", "b", "b"), time.Now()
		r.locked(func() { r.leader = 0 })
		if r.members[0].FirstCheck(); time.Since(began) > 0 {
			t.Error("the start has waited for a quorum")
		}
		advance(10 * time.Second)
		r.locked(func() { r.leader = 2 })
		advance(2 * time.Second)
		if r.members[0].Refusal() == nil {
			t.Error("the member still serves")
		}
	})
}

func TestEntriesInAnHour(t *testing.T) {
	for want, values := range map[uint64][]string{0: {"a"}, 61: {"a", "a", "a"}} {
		synctest.Test(t, func(t *testing.T) {
			r := newRig(t, values...)
			r.members[0].FirstCheck()
			advance(time.Hour + time.Second)
			r.locked(func() {
				if r.entries != want {
					t.Errorf("%d members wrote %d entries, not %d", len(values), r.entries, want)
				}
			})
		})
	}
}

// advance moves the simulated clock, and waits until the members have done what was due.
func advance(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

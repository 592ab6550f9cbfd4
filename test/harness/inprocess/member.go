// Package inprocess runs the core of a member inside a test: a real log and state in a temporary
// directory, with no port and no feature. The test adds the feature that it is about.
package inprocess

import (
	"context"
	"fmt"
	"strings"
	"sync"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/member"
	"pando/internal/member/machine"
	"pando/internal/member/outcome"
	"pando/internal/monitoring/metrics"
	"pando/internal/network/peer"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/raft"
	"pando/raft/recovery"
	"pando/store"
	"pando/store/compat"
	"pando/test/harness/server"
)

// First is the ID of the member that founds a cluster, and ClusterID that of the cluster.
const First, ClusterID = 1, 0xc1

// Member is a member whose log has been replayed. It is closed at the end of its test.
type Member struct {
	*member.Member
	Peers       *Network
	Stop        context.CancelFunc // begins a stop
	Quarantined error              // what Refusal returns
	// Close may be called before the end of the test.
	Close func() error

	t testing.TB
}

// URLs are the peer URLs of a member. Nothing dials them.
func URLs(id uint64) []string { return []string{fmt.Sprintf("https://m%d.invalid:2380", id)} }

// Start returns a lone leader that has neither opened nor written anything. args are Pando's flags.
func Start(t testing.TB, args ...string) *Member {
	t.Helper()
	founders := []recovery.Member{{ID: First, Context: config.MemberContext(First, "", URLs(First))}}
	m := start(t, new(sync.Map), First, founders, args)
	server.Eventually(t, "a leader", func() error { return m.ReadBarrier(t.Context()) })
	return m
}

// Serving is Start for a member that has published its record, and serves keys.
func Serving(t testing.TB, args ...string) *Member {
	t.Helper()
	m := Start(t, args...)
	m.Publish(First, compat.Own)
	m.MarkGuarded()
	m.Open()
	m.Await("Pando's rules", func() bool { return m.Status().Rules > 0 })
	return m
}

func start(t testing.TB, all *sync.Map, id uint64, founders []recovery.Member, args []string) *Member {
	t.Helper()
	cfg, err := config.Parse(append([]string{
		"--name", fmt.Sprint("m", id), "--data-dir", t.TempDir(), "--heartbeat-interval", "10",
		"--request-timeout", server.Patience.String(),
	}, args...))
	Must(t, err)
	life, stop := context.WithCancel(t.Context())
	m := &Member{Peers: &Network{all: all, answers: map[string]peer.Answer{}}, Stop: stop, t: t}
	tree, log := store.New(store.Options{HistorySize: cfg.EventHistory, Now: time.Now}), zap.NewNop()
	m.Member = member.New(life, member.Options{
		Config: cfg, Store: tree, Verdict: m, Log: log, Connected: func(uint64) bool { return false },
		Metrics: metrics.New(config.Version, tree.Hub().Span, func() metrics.State { return metrics.State{} }),
	})
	out := make(outbox, 1024)
	Must(t, m.Start(machine.Options{V3: v3db.Options{Logger: log}}, raft.Config{
		Transport: out, Roster: roster{m.Member}, Logger: log,
		Bootstrap: func() (recovery.Bootstrap, error) {
			return recovery.Bootstrap{MemberID: id, ClusterID: ClusterID, Members: founders}, nil
		},
	}))
	m.Close = sync.OnceValue(func() error {
		stop()
		return m.Member.Close()
	})
	t.Cleanup(func() { Must(t, m.Close()) })
	all.Store(id, m)
	m.Go(func(ctx context.Context) { out.deliver(ctx, all) })
	m.Await("the replayed log", func() bool { return wait.Closed(m.Ready()) })
	return m
}

// roster is a raft.Roster that knows only the standbys.
type roster struct{ member *member.Member }

func (r roster) Standby(id uint64) bool { return r.member.Machine.Standby(id) }
func (roster) Name(id uint64) string    { return raft.FormatID(id) }
func (roster) Barred(uint64) bool       { return false }
func (roster) Quarantined() bool        { return false }
func (roster) Site(uint64) string       { return "" }

// Refusal implements member.Verdict.
func (m *Member) Refusal() error { return m.Quarantined }

// Add lists a standby that does not run. The first member stays the only voter, so a busy machine
// causes no election.
func (m *Member) Add(id uint64) {
	m.t.Helper()
	Must(m.t, m.AsOf(0).AddStandby(m.t.Context(), id, store.StandbyContext(id, URLs(id))))
}

// Join is Add for a standby that runs and has caught up.
func (m *Member) Join(id uint64) *Member {
	m.t.Helper()
	m.Add(id)
	m.Publish(id, compat.Own)
	other := start(m.t, m.Peers.all, id, nil, nil)
	m.Await("the new member", func() bool {
		return other.Record().Started() && other.Leader() == First && other.Status().Rules > 0
	})
	return other
}

// Publish writes the record of a member that has started with a level.
func (m *Member) Publish(id uint64, level int) {
	m.t.Helper()
	m.Put(fmt.Sprintf("/0/members/%x/attributes", id),
		fmt.Sprintf(`{"name":"m%d","clientURLs":["https://m%[1]d.invalid:2379"],"pando":%d}`, id, level))
}

// Put writes at a path of the tree. Keys are below /1.
func (m *Member) Put(path, value string) {
	m.t.Helper()
	r, err := m.Do(m.t.Context(), store.Command{Method: store.MethodPut, Path: path, Val: value})
	if err != nil || r.Err != nil {
		m.t.Fatalf("writing %s: %v, %v", path, err, r.Err)
	}
}

// Has reports whether the tree has a path.
func (m *Member) Has(path string) bool {
	_, missing := m.View().Lookup(path)
	return missing == nil
}

// Go runs work until the test ends, and waits for it before the member is closed.
func (m *Member) Go(work func(context.Context)) {
	var running sync.WaitGroup
	ctx := m.t.Context() // a testing.F may not be asked once its target runs
	running.Go(func() { work(ctx) })
	m.t.Cleanup(running.Wait)
}

// Await waits for a condition.
func (m *Member) Await(what string, holds func() bool) {
	m.t.Helper()
	ctx, cancel := context.WithTimeout(m.t.Context(), server.Patience)
	defer cancel()
	for !holds() {
		if !wait.Sleep(ctx, time.Millisecond) {
			m.t.Fatalf("timed out waiting for %s", what)
		}
	}
}

// Must ends a test after an error.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Refused expects an error of a kind that contains a text.
func Refused(t testing.TB, err error, kind outcome.Kind, text string) {
	t.Helper()
	if outcome.KindOf(err) != kind || !strings.Contains(fmt.Sprint(err), text) {
		t.Errorf("got kind %d: %v\nwant kind %d: %s", outcome.KindOf(err), err, kind, text)
	}
}

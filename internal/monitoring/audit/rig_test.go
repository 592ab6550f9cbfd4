package audit

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/internal/network/peer"
	"pando/internal/security/traffic"
	"pando/store"
)

var ann = &traffic.Client{Identity: traffic.Identity{Address: "10.0.0.1", User: "ann", API: traffic.V2}}

// group is members that apply one log, and ask each other without a network.
type group struct {
	t       *testing.T
	members []*node
	entry   uint64
	clock   atomic.Int64 // seconds since the beginning
}

var beginning = time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)

func (g *group) now() time.Time { return beginning.Add(time.Duration(g.clock.Load()) * time.Second) }

// node implements Member, Guard and peer.Network.
type node struct {
	*group
	id        uint64
	options   Options
	log       *Log // nil while it is down
	cluster   *Cluster
	passwords bool
	serve     peer.Answer
}

func newGroup(t *testing.T, size int, o Options) *group {
	g := &group{t: t}
	for i := range size {
		n := &node{group: g, id: uint64(i + 1), options: o}
		n.options.Dir, n.options.Now, n.options.Logger = filepath.Join(t.TempDir(), "audit"), g.now, zap.NewNop()
		if o.FS == nil {
			n.options.FS = fsys.OS
		}
		g.members = append(g.members, n)
		n.start(0)
		t.Cleanup(n.stop)
	}
	return g
}

// start starts a process that replays the log, in which the last change is at an entry.
func (n *node) start(lastChange uint64) {
	var err error
	if n.log, err = New(n.options); err != nil {
		n.t.Fatal(err)
	}
	n.log.Begin(n.entry)
	n.log.Missed(lastChange)
	n.log.Applied(n.entry)
	n.log.Start(n.id)
	n.cluster = NewCluster(n, n, n, n.log, traffic.NewTable())
}

func (n *node) stop() {
	n.log.Close()
	n.log = nil
}

func (n *node) MemberID() uint64   { return n.id }
func (n *node) HasPasswords() bool { return n.passwords }

func (n *node) View() *store.View {
	s := store.New(store.Options{})
	for _, m := range n.members {
		s.Apply(0, 0, store.Command{Method: "PUT", Path: fmt.Sprintf("/0/members/%x/raftAttributes", m.id), Val: "{}"})
		s.Apply(0, 0, store.Command{Method: "PUT", Path: fmt.Sprintf("/0/members/%x/attributes", m.id), Val: fmt.Sprintf(`{"name":"m%d"}`, m.id)})
	}
	s.Publish(n.entry, 1)
	return s.View()
}

func (n *node) Handle(_ string, answer peer.Answer) { n.serve = answer }

func (n *node) Ask(ctx context.Context, member uint64, _ string, _ peer.Reuse, question []byte) (int, []byte, error) {
	i := slices.IndexFunc(n.members, func(m *node) bool { return m.id == member })
	if i < 0 || n.members[i].log == nil {
		return 0, nil, errors.New("down")
	}
	status, answer := n.members[i].serve(ctx, question)
	return status, answer[:min(len(answer), 64<<10)], nil // as the transport does
}

// apply has all running members apply an entry that ann has sent through this one.
func (n *node) apply(records ...Record) {
	n.entry++
	for _, m := range n.members {
		m.record(n, n.entry, records...)
	}
}

func (n *node) record(origin *node, entry uint64, records ...Record) {
	if n.log == nil {
		return
	}
	for i, r := range records {
		r.Position, r.Time, r.Origin, r.Index = Position{entry, uint64(i + 1)}, n.log.Now(), uint16(origin.id), entry
		if n == origin {
			r.SetClient(ann)
		}
		n.log.Add(&r)
	}
	n.log.Applied(entry)
}

func set(key string) Record { return Record{Flags: KeyV2, Action: "set", Key: key} }

var allV2 = Query{Keys: KeyV2, Key: "/", Recursive: true}

func (n *node) history(q Query) (lines []Line, gaps string) {
	n.t.Helper()
	all, err := n.cluster.History(n.t.Context(), q, func(l Line) error {
		lines = append(lines, l)
		return nil
	})
	if err != nil {
		n.t.Fatal(err)
	}
	for _, gap := range all {
		gaps += gap.Message + "\n"
	}
	return lines, gaps
}

// want checks a history, written as "key user member", and that its gaps have the given texts.
func (n *node) want(q Query, records string, gapTexts ...string) {
	n.t.Helper()
	lines, gaps := n.history(q)
	var got []string
	for _, l := range lines {
		got = append(got, l.Key+" "+l.User+" "+l.Member)
	}
	missing := slices.ContainsFunc(gapTexts, func(text string) bool { return !strings.Contains(gaps, text) })
	if strings.Join(got, ", ") != records || missing || strings.Count(gaps, "\n") != len(gapTexts) {
		n.t.Errorf("got %q with gaps %q\nwant %q with gaps %q", got, gaps, records, gapTexts)
	}
}

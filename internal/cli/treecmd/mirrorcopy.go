package treecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/exit"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/replica"
)

// copy makes the destination what the source is, and returns what the source had.
func (m *mirroring) copy(ctx context.Context) (*client.Response, error) {
	cluster, err := m.from.ClusterID(ctx)
	if err != nil {
		return nil, err
	}
	destination, err := m.to.ClusterID(ctx)
	if err != nil {
		return nil, err
	}
	l, err := m.readSource(ctx, cluster)
	if err != nil {
		return nil, err
	}
	o := everything()
	o.Hidden, o.Live = false, true
	there, err := readOrNothing(ctx, m.to, m.to.dir, o)
	if err != nil {
		return nil, err
	}
	c := m.comparisonOf(l, there)
	if err := m.checkPruning(c, m.from.wasReplaced(cluster, l.Index), destination != m.to.cluster); err != nil {
		return nil, err
	}
	summary, err := m.writeDifferences(ctx, c)
	if err != nil {
		return nil, err
	}
	if err := m.noteInOrderKeys(ctx, c.want); err != nil {
		return nil, err
	}
	m.copied = true
	m.from.cluster, m.from.index = cluster, l.Index
	m.to.cluster, m.to.index = destination, 0
	m.from.isKey, m.to.isKey = !l.Node.Dir, !l.Node.Dir
	if err := m.to.checkIndex(ctx); err != nil {
		return nil, err
	}
	m.written = m.to.index
	report := summary.report(m.from.dir)
	report["index"] = l.Index
	err = m.s.ShowLine(report, fmt.Sprintf("%s at index %d: %s", m.s.FormatKey(m.from.dir), l.Index, summary))
	return l.Response, cmp.Or(err, m.s.Flush())
}

// readSource lists the source. A missing source is empty, unless that could be a mistake: a
// mistyped name, or a cluster that has lost its data.
func (m *mirroring) readSource(ctx context.Context, cluster string) (*keyspace.Listing, error) {
	o := everything()
	o.TTLs, o.Shared = m.once, keyspace.AddSharedExpiry
	m.from.shared, _ = keyspace.IsShared(ctx, m.from.Space, m.from.dir) // checkShare corrects a failure
	l, err := m.s.ReadDir(ctx, m.from, m.from.dir, o)
	if err == nil && !m.from.Flat() {
		l = m.withoutHidden(l)
	}
	missing, _ := errors.AsType[*client.Error](err)
	switch {
	case !keyspace.IsMissing(err):
		return l, err
	case m.copied && !m.from.wasReplaced(cluster, missing.Index): // its clients have emptied it
	case m.once || m.prune:
		return nil, fmt.Errorf("the source is missing: %w", err)
	default:
		fmt.Fprintf(m.s.Err, "warning: the source %s is missing; waiting for it\n", m.s.FormatKey(m.from.dir))
	}
	empty := &client.Response{Node: &client.Node{Key: m.from.dir, Dir: true}, Index: missing.Index}
	return &keyspace.Listing{Response: empty, Sorted: keyspace.Each[*client.Node](nil)}, nil
}

// withoutHidden drops the hidden names of a v2 listing, because a watch does not report their
// changes. As in v3, the new Count leaves out the directory itself.
func (m *mirroring) withoutHidden(l *keyspace.Listing) *keyspace.Listing {
	isHidden := func(n *client.Node) bool { return strings.HasPrefix(path.Base(n.Key), "_") }
	example := ""
	l.Node.Walk(func(dir *client.Node) {
		if i := slices.IndexFunc(dir.Nodes, isHidden); i >= 0 {
			example = dir.Nodes[i].Key
			dir.Nodes = slices.DeleteFunc(dir.Nodes, isHidden)
		}
	})
	if example != "" {
		m.s.Warn("mirror skips names that begin with _, such as " + m.s.FormatKey(example) + "; export and import copy them")
		l = keyspace.ListingOf(l.Response)
	}
	if l.Node.Dir {
		l.Count--
	}
	return l
}

func (m *mirroring) comparisonOf(source *keyspace.Listing, there keyspace.Nodes) comparison {
	c := comparison{
		space: viaReplica{m.to.Space, m.replica}, count: source.Count, expiryCounts: true,
		have: there, want: movedNodes(m.s, source.Sorted, m.from.dir, m.to.dir),
	}
	c.allowed = func(ch change) bool {
		return ch.sign != '-' || (m.mayRemove(ch.Node) && !source.Denied(keyspace.Move(ch.Key, m.to.dir, m.from.dir)))
	}
	return c
}

// viaReplica is a destination whose copies are kept alive while it is written.
type viaReplica struct {
	keyspace.Space
	replica replica.Replica
}

func (v viaReplica) Write(ctx context.Context, writes iter.Seq2[keyspace.Write, error], o keyspace.WriteOptions) error {
	return v.replica.Write(ctx, writes, o)
}

// checkPruning limits the removals of the first comparison with a cluster. Later comparisons make up
// for removals that the source's clients have made, and so have no limit.
func (m *mirroring) checkPruning(c comparison, newSource, newDestination bool) error {
	if !m.prune || (m.force && !m.copied) {
		return nil
	}
	if m.copied && newSource {
		if err := checkLoss(c.want, c.have); err != nil {
			return err
		}
	}
	if m.copied && !newSource && !newDestination {
		return nil
	}
	return checkRemovals(m.s.Console, c, m.to.dir)
}

// checkLoss tells a source that was restored from a source that has lost its data. The latter need
// not be empty, because its clients begin to write again at once.
func checkLoss(source, destination keyspace.Nodes) error {
	left, err := keyspace.Count(keyspace.Flatten(source))
	if err != nil {
		return err
	}
	copied, err := keyspace.Count(keyspace.Flatten(destination))
	if err != nil || 2*left >= copied {
		return err
	}
	return exit.With(exit.StatusRefused, fmt.Errorf("the source was restored or replaced, and has only %d of %d keys. "+
		"The destination may have the only copy of the others, so it was not pruned", left, copied))
}

func (m *mirroring) writeDifferences(ctx context.Context, c comparison) (summary tally, err error) {
	c.have = keyspace.Map(c.have, func(n *client.Node) (*client.Node, bool) {
		m.replica.Found(n)
		return n, true
	})
	c.want = keyspace.Checked(c.want, func(n *client.Node) error { return m.replica.Track(ctx, n) })
	if m.prune && !m.to.Flat() { // a key may have to replace a directory, or the reverse
		summary, err = applyAndPrune(ctx, m.s.Console, "copying", c, client.Whatever)
	} else {
		summary, err = applyChanges(ctx, m.s.Console, "copying", c, client.Whatever)
	}
	if m.isOutdated(err) {
		return nil, fmt.Errorf("the destination has changed during the copy: %v", err) // no refusal, so insist repeats it
	}
	if err != nil {
		return nil, err
	}
	return summary, m.replica.Refresh(ctx)
}

// isOutdated reports whether a write has failed because a copy has expired since the comparison, or
// has been renewed ahead of it.
func (m *mirroring) isOutdated(err error) bool {
	refusal, ok := errors.AsType[*client.Error](err)
	if !ok || !m.prune {
		return false
	}
	switch refusal.Code {
	case client.CodeKeyNotFound, client.CodeTestFailed, client.CodeNodeExists:
		return true
	case client.CodeNotFile, client.CodeNotDir:
		return !m.once && !m.to.Flat()
	}
	return false
}

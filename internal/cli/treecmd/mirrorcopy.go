package treecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/exit"
	"pando/internal/cli/keyspace"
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
	if err == nil && m.prune && m.from.wasReplaced(cluster, l.Index) {
		err = checkLoss(l.Sorted, there)
	}
	if err != nil {
		return nil, err
	}
	summary, err := m.writeDifferences(ctx, l, there)
	if err != nil {
		return nil, err
	}
	if l.Count == 0 {
		warnOfEmptySource(m.s.Console, "the source", m.to.dir, summary['-'])
	}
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
	emptied := func(index uint64) bool { return m.from.index > 0 && !m.from.wasReplaced(cluster, index) }
	o := everything()
	o.TTLs = m.once
	l, err := m.s.ReadDir(ctx, m.from, m.from.dir, o)
	if err == nil && !m.from.Flat() {
		l = m.withoutHidden(l)
	}
	missing, _ := errors.AsType[*client.Error](err)
	switch {
	case err == nil && m.from.dir == keyspace.Root && l.Count == 0 && m.prune && !emptied(l.Index):
		// The root is never missing.
		return nil, &exit.Error{Status: exit.StatusRefused, Text: "Error:  the source has no keys, so --prune would remove all"}
	case !keyspace.IsMissing(err):
		return l, err
	case emptied(missing.Index):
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

func (m *mirroring) writeDifferences(ctx context.Context, source *keyspace.Listing,
	there keyspace.Nodes) (summary tally, err error) {
	tracked := func(yield func(*client.Node, error) bool) {
		for n, err := range movedNodes(m.s, source.Sorted, m.from.dir, m.to.dir) {
			if err == nil {
				err = m.replica.Track(ctx, n)
			}
			if !yield(n, err) || err != nil {
				return
			}
		}
	}
	c := comparison{space: m.to, have: there, want: tracked, count: source.Count, expiryCounts: true}
	c.allowed = func(ch change) bool {
		return ch.sign != '-' || (m.mayRemove(ch.Node) && !source.Denied(keyspace.Move(ch.Key, m.to.dir, m.from.dir)))
	}
	if m.prune && !m.to.Flat() { // a key may have to replace a directory, or the reverse
		summary, err = applyAndPrune(ctx, m.s.Console, "copying", c, client.Whatever)
	} else {
		summary, err = applyChanges(ctx, m.s.Console, "copying", c, m.replica.Write, client.Whatever)
	}
	if err != nil {
		return nil, err
	}
	return summary, m.replica.Refresh(ctx)
}

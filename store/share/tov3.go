package share

import (
	"cmp"
	"slices"

	"pando/eventhistory"
	"pando/store"
	"pando/store/txn"
)

// Apply carries out a command on the v2 side. writes are what it means for the v3 side, all of them in one transaction.
func (s *Sharing) Apply(index, term uint64, c store.Command) (result store.Result, writes []Write) {
	if blocksV2(s.store.Pending(), &c) {
		return store.Result{Err: ErrBusy}, nil
	}
	_, before := s.store.Applied()
	result = s.store.Apply(index, term, c)
	return result, s.writesSince(index, term, before)
}

// ApplyTxn is Apply for a transaction. The writes are its net effect on each key.
func (s *Sharing) ApplyTxn(index, term uint64, ops txn.Ops) (result txn.Result, writes []Write) {
	if !s.Active() {
		return ops.Apply(s.store), nil
	}
	if ops.AnyWrite(func(c *store.Command) bool { return blocksV2(s.store.Pending(), c) }) {
		return txn.Result{Err: ErrBusy}, nil
	}
	_, before := s.store.Applied()
	result = ops.Apply(s.store)
	return result, netEffect(s.writesSince(index, term, before))
}

// netEffect returns writes that lead to the same keys, and change each of them once at most.
func netEffect(writes []Write) (net []Write) {
	var ranges, singles []Write
	var puts []string
	last := map[string]int{} // where singles has the last write of a key
	for _, w := range slices.Backward(writes) {
		i, again := last[w.Key]
		switch {
		case w.End != "":
			ranges = append(ranges, w)
		case again:
			singles[i].Refresh = singles[i].Refresh && w.Refresh
		case !slices.ContainsFunc(ranges, func(r Write) bool { return r.Key <= w.Key && w.Key < r.End }):
			last[w.Key], singles = len(singles), append(singles, w)
			if !w.Delete {
				puts = append(puts, w.Key)
			}
		}
	}
	slices.Sort(puts)
	slices.SortFunc(ranges, func(a, b Write) int { return cmp.Or(cmp.Compare(a.Key, b.Key), cmp.Compare(a.End, b.End)) })
	from := "" // the keys before it are done
	deleteTo := func(end string) {
		if from < end {
			net, from = append(net, Write{Key: from, End: end, Delete: true}), end
		}
	}
	for _, r := range ranges {
		for from = max(from, r.Key); len(puts) > 0 && puts[0] < r.End; puts = puts[1:] {
			deleteTo(puts[0])
			from = max(from, puts[0]+"\x00")
		}
		deleteTo(r.End)
	}
	slices.Reverse(singles)
	return append(net, singles...)
}

// writesSince returns what the unpublished changes mean for the v3 side, but for the first ones.
func (s *Sharing) writesSince(index, term uint64, before int) (writes []Write) {
	for _, change := range s.store.ChangesSince(before) {
		for _, w := range s.writesOf(change.Event) {
			p := s.store.Pending()
			if compared(p, w.Key) && (w.Delete || !keepsValue(change.Event)) {
				s.carryOut(index, term, progress(p.Dir, p.Phase, w.Key))
			}
			if part, ok := followed(p, w); ok {
				writes = append(writes, part)
			}
		}
	}
	return writes
}

func keepsValue(e *eventhistory.Event) bool {
	return e.Node.Value != nil && e.PrevNode != nil && e.PrevNode.Value != nil && *e.Node.Value == *e.PrevNode.Value
}

// writesOf returns what an event means for the v3 side, which knows no directories.
func (s *Sharing) writesOf(e *eventhistory.Event) []Write {
	key, ok := keyOf(e.Node.Key)
	if !ok {
		return nil
	}
	wasFile, wasDir := e.PrevNode != nil && !e.PrevNode.Dir, e.PrevNode != nil && e.PrevNode.Dir
	removed := e.Action == "delete" || e.Action == "compareAndDelete" || e.Action == "expire"
	switch {
	case removed && wasDir:
		return removeBelow(s.store.Shares(), key)
	case !s.has(key):
	case removed, e.Node.Dir && wasFile:
		return []Write{{Key: key, Delete: true}}
	case !e.Node.Dir:
		return []Write{{Key: key, Value: *e.Node.Value, Refresh: e.Refresh}}
	}
	return nil
}

// removeBelow returns the deletions of all shared keys below a v2 directory.
func removeBelow(dirs []string, removed string) (writes []Write) {
	for _, dir := range dirs {
		if below(removed, dir) {
			writes = append(writes, keysBelow(removed))
		} else if overlap(removed, dir) {
			writes = append(writes, keysBelow(dir))
		}
	}
	return writes
}

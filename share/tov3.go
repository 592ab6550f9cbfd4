package share

import (
	"pando/eventhistory"
	"pando/store"
)

// Apply carries out a command on the v2 side. writes are what it means for the v3 side, all of them in one transaction.
func (s *Sharing) Apply(index, term uint64, c store.Command) (result store.Result, writes []Write) {
	if blocksV2(s.store.Pending(), &c) {
		return store.Result{Err: ErrBusy}, nil
	}
	_, before := s.store.Applied()
	result = s.store.Apply(index, term, c)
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
	return result, writes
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

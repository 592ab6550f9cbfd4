package share

import (
	"pando/eventhistory"
	"pando/store"
)

// Apply carries out a command on the v2 side. writes are what it means for the v3 side, all of them in one transaction.
func (s *Sharing) Apply(index, term uint64, c store.Command) (result store.Result, writes []Write) {
	_, before := s.store.Applied()
	result = s.store.Apply(index, term, c)
	for _, change := range s.store.ChangesSince(before) {
		writes = s.appendWrites(writes, change.Event)
	}
	return result, writes
}

// appendWrites adds what an event means for the v3 side, which knows no directories.
func (s *Sharing) appendWrites(writes []Write, e *eventhistory.Event) []Write {
	key, ok := keyOf(e.Node.Key)
	if !ok {
		return writes
	}
	_, shared := s.of(key)
	wasFile, wasDir := e.PrevNode != nil && !e.PrevNode.Dir, e.PrevNode != nil && e.PrevNode.Dir
	removed := e.Action == "delete" || e.Action == "compareAndDelete" || e.Action == "expire"
	switch {
	case removed && wasDir:
		return append(writes, removeBelow(s.store.Shares(), key)...)
	case !shared:
	case removed, e.Node.Dir && wasFile:
		return append(writes, Write{Key: key, Delete: true})
	case !e.Node.Dir:
		return append(writes, Write{Key: key, Value: *e.Node.Value, Refresh: e.Refresh})
	}
	return writes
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

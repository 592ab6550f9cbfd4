//go:build !linux || portable

package scrub

// removals reports nothing without inotify. The keeper finds removed files at its next regular check.
type removals struct{}

func newRemovals() removals   { return removals{} }
func (removals) watch(string) {}
func (removals) next() bool   { return false }
func (removals) close()       {}

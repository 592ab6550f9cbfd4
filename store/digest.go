package store

import (
	"encoding/binary"
	"strings"
	"unicode/utf8"

	"github.com/cespare/xxhash/v2"

	"pando/tree"
)

// checkpointPath tells a checkpoint from other SYNCs. No version of etcd or Pando reads the path
// of a SYNC for anything else.
const checkpointPath = clusterPrefix + "/checkpoint"

// Checkpoint returns the command at which members hash their state. It is a SYNC at a time before
// every expiration, so it changes nothing and takes no index, in etcd as in Pando.
func Checkpoint() Command { return Command{Method: MethodSync, Path: checkpointPath} }

// IsCheckpoint reports whether Checkpoint made the command.
func (c *Command) IsCheckpoint() bool { return c.Method == MethodSync && c.Path == checkpointPath }

// AppliedView returns a View of everything applied, without publishing it. Only the apply goroutine
// calls it.
func (s *Store) AppliedView(raftIndex, raftTerm uint64) *View { return s.newView(raftIndex, raftTerm) }

// Digest sums up what has to be the same on all members at one log index. It leaves out the
// records below /0, which etcd rewrites when it replays, the counters and the event history.
type Digest struct {
	// Index is the etcd index. It is 0 while there is neither a key nor a user: in a cluster that
	// uses v3 alone, it counts only how each version of etcd has kept its member records.
	Index  uint64
	Keys   uint64 // hash of paths, values, indexes and expirations
	Auth   uint64 // hash of users, roles and the switch
	Shares uint64
}

// Digest hashes the View. It calls pace with the size of each node, and gives up at its error.
func (v *View) Digest(pace func(bytes int) error) (Digest, error) {
	h := treeHasher{pace: pace}
	d := Digest{
		Keys:   h.sum(v.root.Child(keysPrefix[1:])),
		Auth:   h.sum(v.auth),
		Shares: xxhash.Sum64String(asInJSON(strings.Join(v.Shares, "\x00"))),
	}
	if h.nodes > 0 {
		d.Index = v.Index
	}
	return d, h.err
}

// treeHasher hashes directories until pace fails.
type treeHasher struct {
	hash  xxhash.Digest
	pace  func(bytes int) error
	nodes int
	err   error
}

// sum hashes everything below dir. A nil directory counts as an empty one.
func (h *treeHasher) sum(dir *tree.Node) uint64 {
	h.hash.Reset()
	if dir != nil {
		h.addChildren(dir, 0)
	}
	return h.hash.Sum64()
}

func (h *treeHasher) addChildren(dir *tree.Node, depth uint64) {
	for n := range dir.Children() {
		if h.err != nil {
			return
		}
		// A snapshot of etcd merges names that differ only in bytes which are not UTF-8.
		if strings.ContainsRune(n.Name(), utf8.RuneError) {
			continue
		}
		h.add(n, depth)
		if n.Dir() {
			h.addChildren(n, depth+1)
		}
	}
}

func (h *treeHasher) add(n *tree.Node, depth uint64) {
	name, value := n.Name(), asInJSON(n.Value())
	size := uint64(len(value)) + 1
	if n.Dir() {
		size = 0
	}
	fields := [...]uint64{depth, uint64(len(name)), size, n.Created(), n.Modified(), uint64(n.Expiration())}
	var head [8 * len(fields)]byte
	for i, field := range fields {
		binary.LittleEndian.PutUint64(head[8*i:], field)
	}
	_, _ = h.hash.Write(head[:]) // a hash never fails
	_, _ = h.hash.WriteString(name)
	_, _ = h.hash.WriteString(value)
	h.nodes++
	h.err = h.pace(len(head) + len(name) + len(value))
}

// asInJSON replaces each byte that is not UTF-8 by U+FFFD, as a snapshot of etcd does.
func asInJSON(s string) string {
	if utf8.ValidString(s) {
		return s
	}
	return strings.Map(func(r rune) rune { return r }, s)
}

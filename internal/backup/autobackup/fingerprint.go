package autobackup

import (
	"context"
	"encoding/binary"
	"errors"
	"slices"

	"github.com/cespare/xxhash/v2"

	"pando/internal/backup/rounds"
	"pando/internal/wait"
	"pando/tree"
)

// memberRecords are the names below /0 that members write by themselves, at a start or at a login.
// They are no reason for a backup.
var memberRecords = []string{"members", "removed_members", "version", "tokens"}

// fingerprint returns a number that changes with the keys, leases, users, roles and shares of either
// API. It stays the same across restarts, elections, comparisons of members and compactions. It
// reads no values: within one data directory, indexes and revisions stand for them.
func fingerprint(ctx context.Context, m rounds.Member) (uint64, error) {
	view, database := m.Freeze()
	if database == nil {
		return 0, errors.New("the log is still being replayed")
	}
	v3, err := database.Fingerprint()
	database.Close()
	if err != nil {
		return 0, err
	}
	h := treeHasher{ctx: ctx, hash: xxhash.NewWithSeed(v3)}
	for top := range view.Root().Children() {
		for n := range top.Children() {
			if top.Name() != "0" || !slices.Contains(memberRecords, n.Name()) {
				h.add(n)
			}
		}
	}
	return h.hash.Sum64(), ctx.Err()
}

// treeHasher hashes nodes until its context ends.
type treeHasher struct {
	ctx   context.Context
	hash  *xxhash.Digest
	pacer wait.Pacer
}

// add hashes a node and all below it.
func (h *treeHasher) add(n *tree.Node) {
	var numbers [16]byte
	binary.LittleEndian.PutUint64(numbers[:], n.Modified())
	binary.LittleEndian.PutUint64(numbers[8:], uint64(n.Expiration()))
	_, _ = h.hash.Write(numbers[:]) // a hash never fails
	_, _ = h.hash.WriteString(n.Name())
	h.pacer.Worked(len(numbers) + len(n.Name()))
	if !n.Dir() {
		return
	}
	for child := range n.Children() {
		if h.ctx.Err() != nil {
			return
		}
		h.add(child)
	}
}

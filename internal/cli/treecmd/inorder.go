package treecmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
)

const (
	// inOrderDigits is the length of a name that the v2 API has made of its index.
	inOrderDigits = 20
	// maxInOrderIndex tells an index from a padded time in milliseconds or a finer unit.
	maxInOrderIndex = 1e12
)

// inOrderKey is the key with the highest index in its name, among the keys that were noted.
type inOrderKey struct {
	key   string
	index uint64
}

func (highest *inOrderKey) note(key string) {
	if index := indexInName(key); index > highest.index {
		*highest = inOrderKey{key, index}
	}
}

// problem says what goes wrong if the cluster is still behind the key's name after some further writes.
// Otherwise it returns "", as it does if the index is unknown.
func (highest inOrderKey) problem(ctx context.Context, con *console.Console, space keyspace.Space, writes int) string {
	if highest.key == "" {
		return ""
	}
	index, err := indexAt(ctx, space, highest.key)
	if err != nil || index+uint64(writes) >= highest.index {
		return ""
	}
	return fmt.Sprintf("%s is named after an index that this cluster has not reached (%d). New in-order keys "+
		"will sort before it, and fail if their name is taken", con.FormatKey(highest.key), index)
}

// checkInOrderKeys refuses to create a queue in a younger cluster. Keys that expire do no lasting harm.
func checkInOrderKeys(ctx context.Context, con *console.Console, c comparison) error {
	if c.space.Flat() {
		return nil
	}
	var highest inOrderKey
	writes := 0
	for p, err := range keyspace.Merge(c.have, c.want) {
		if err != nil {
			return err
		}
		if p.A != nil {
			continue
		}
		if !p.B.Dir {
			writes++
		}
		if !keyspace.Expires(p.B) {
			highest.note(p.B.Key)
		}
	}
	if problem := highest.problem(ctx, con, c.space, writes); problem != "" {
		return refusal("%s. Move a queue with pando backup and pando restore, which keep the index, or add --force", problem)
	}
	return nil
}

// warnOfInOrderKeys warns if copied nodes are named after an index that their cluster has not reached.
// The copy is right until somebody adds to that queue.
func warnOfInOrderKeys(ctx context.Context, con *console.Console, space keyspace.Space, copied keyspace.Nodes) error {
	if space.Flat() {
		return nil
	}
	var highest inOrderKey
	for n, err := range copied {
		if err != nil {
			return err
		}
		highest.note(n.Key)
	}
	if problem := highest.problem(ctx, con, space, 0); problem != "" {
		con.Warn(problem + ". Empty that queue before you add to it")
	}
	return nil
}

// indexInName returns 0 unless a key is named as in-order keys are.
func indexInName(key string) uint64 {
	name := key[strings.LastIndexByte(key, '/')+1:]
	if len(name) != inOrderDigits || name[0] != '0' {
		return 0
	}
	index, _ := strconv.ParseUint(name, 10, 64)
	if index > maxInOrderIndex {
		return 0
	}
	return index
}

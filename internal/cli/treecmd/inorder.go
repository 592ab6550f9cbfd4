package treecmd

import (
	"context"
	"fmt"
	"strconv"
	"strings"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyspace"
)

// inOrderDigits is the length of a name that the v2 API has made of its index.
const inOrderDigits = 20

// warnOfInOrderKeys warns if copied nodes are named after an index that their cluster has not reached.
// The copy is right, and no client can raise the index, so there is nothing to refuse.
func warnOfInOrderKeys(ctx context.Context, con *console.Console, space keyspace.Space, copied keyspace.Nodes) error {
	if space.Flat() {
		return nil
	}
	key, highest := "", uint64(0)
	for n, err := range copied {
		if err != nil {
			return err
		}
		if index := indexInName(n.Key); index > highest {
			key, highest = n.Key, index
		}
	}
	if key == "" {
		return nil
	}
	there, err := space.Get(ctx, key, client.GetOptions{Quorum: true, NamesOnly: true})
	if err == nil && there.Index < highest { // the copy does not depend on this read
		con.Warn(fmt.Sprintf("%s is named after an index that this cluster has not reached (%d). New in-order keys "+
			"will sort before it, and fail if their name is taken. Empty that queue before you add to it",
			con.FormatKey(key), there.Index))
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
	return index
}

package treecmd

import (
	"context"
	"fmt"
	"path"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3file"
)

// checkFile refuses to prune by a file that lacks keys for another reason than that they should go.
func (i *importFlags) checkFile(con *console.Console, c comparison, file *v3file.File, named names) error {
	if !i.prune {
		return nil
	}
	if len(file.Unopened) > 0 {
		if err := checkUnopened(con, c, file.Unopened); err != nil {
			return err
		}
	}
	if i.to == "" && file.Range.Revision > 0 {
		return checkRange(con, c, file, named)
	}
	return nil
}

// checkOutcome refuses an import that would not leave what its file says, or that needs --force.
func (i *importFlags) checkOutcome(ctx context.Context, con *console.Console, c comparison, named names) error {
	if c.wantHasTTLs {
		if err := checkExpiries(con, c); err != nil {
			return err
		}
	}
	if err := named.checkRoot(con, c); err != nil {
		return err
	}
	if !named.v3 {
		checkKinds := checkSwaps
		if i.prune {
			checkKinds = checkSpared
		}
		if err := checkKinds(con, c); err != nil {
			return err
		}
	}
	if i.force {
		return nil
	}
	if i.prune {
		if err := checkRemovals(con, c, named.dir); err != nil {
			return err
		}
	}
	return checkInOrderKeys(ctx, con, c)
}

func refusal(format string, args ...any) error {
	return &exit.Error{Status: exit.StatusRefused, Text: "Error:  " + fmt.Sprintf(format, args...)}
}

// checkExpiries refuses a permanent key of the file if the cluster has its value with a TTL. The key would
// vanish after the import. But it may be a lock, so only the user can decide to make it permanent.
func checkExpiries(con *console.Console, c comparison) error {
	for p, err := range keyspace.Merge(c.have, c.want) {
		if err != nil {
			return err
		}
		if stillExpires(p) {
			return refusal("%s has the file's value, but expires only in the cluster. "+
				"Make it permanent with pando set, or keep all existing keys with --if-absent", con.FormatKey(p.A.Key))
		}
	}
	return nil
}

// checkSwaps refuses an import without --prune for which a key and a directory would have to change places.
func checkSwaps(con *console.Console, c comparison) error {
	var keys []string // those of the cluster that the current name begins with
	for p, err := range keyspace.Merge(c.have, c.want) {
		if err != nil {
			return err
		}
		ch, _ := c.changeOf(p)
		keys = slices.DeleteFunc(keys, func(key string) bool { return !strings.HasPrefix(ch.Key, key) })
		inTheWay := slices.IndexFunc(keys, func(key string) bool { return keyspace.Within(ch.Key, key) })
		switch {
		case inTheWay >= 0:
			return errSwap(con, &client.Node{Key: keys[inTheWay]})
		case ch.swaps() && c.allows(ch):
			return errSwap(con, p.A)
		case p.A != nil && !p.A.Dir:
			keys = append(keys, p.A.Key)
		}
	}
	return nil
}

func errSwap(con *console.Console, old *client.Node) error {
	kind := "Not a directory"
	if old.Dir {
		kind = "Not a file"
	}
	return refusal("%s: a key and a directory would change places at %s, which needs --prune", kind, con.FormatKey(old.Key))
}

// checkSpared refuses to put a key in the place of a directory that has a key which pruning spares.
func checkSpared(con *console.Console, c comparison) error {
	replaced := map[string]bool{}
	for p, err := range keyspace.Merge(c.have, c.want) {
		if err != nil {
			return err
		}
		ch, _ := c.changeOf(p)
		if ch.swaps() && !ch.Dir && c.allows(ch) {
			replaced[ch.Key] = true
		}
		if ch.sign != '-' || c.allows(ch) {
			continue
		}
		for dir := path.Dir(ch.Key); dir != keyspace.Root; dir = path.Dir(dir) {
			if replaced[dir] {
				return refusal("the file makes %s a key, but --prune spares %s. Remove that first",
					con.FormatKey(dir), con.FormatKey(ch.Key))
			}
		}
	}
	return nil
}

// checkUnopened refuses to remove keys from directories that a listing may not have looked into.
func checkUnopened(con *console.Console, c comparison, dirs []string) error {
	unopened := map[string]bool{}
	for _, dir := range dirs {
		unopened[dir] = true
	}
	for ch, err := range c.changes() {
		if err != nil {
			return err
		}
		for i := range ch.Key {
			if ch.sign == '-' && ch.Key[i] == '/' && unopened[ch.Key[:i]] {
				return exit.Usage("Error:  --prune would empty " + con.FormatKey(ch.Key[:i]) +
					`. Use pando export, or give that directory "nodes": [] if it is to be empty`)
			}
		}
	}
	return nil
}

// checkRange refuses to prune by an answer of this cluster that lacks keys which it had then.
func checkRange(con *console.Console, c comparison, file *v3file.File, named names) error {
	unasked, fromHere := "", false
	for n, err := range c.have {
		if err != nil {
			return err
		}
		fromHere = fromHere || n.Key == file.Range.Key && n.CreatedIndex == file.Range.Created
		outside := n.Key < named.first || n.Key > named.last
		if outside && n.CreatedIndex <= file.Range.Revision && c.allowed(change{sign: '-', Node: n}) {
			unasked = n.Key
		}
	}
	if fromHere && unasked != "" {
		return exit.Usage("Error:  the file has only a part of " + con.FormatKey(file.Dir) + ", so --prune would remove " +
			con.FormatKey(unasked) + ". Use pando export --v3")
	}
	return nil
}

package treecmd

import (
	"cmp"

	"pando/internal/cli/console"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3file"
	"pando/internal/network/endpoint"
)

// names is what the keys of a file have to say about those that are not in it.
type names struct {
	dir         string
	v3          bool
	whole       bool // as in v3file.File
	first, last string
	hidden      bool // the file has v2's hidden names below dir
	export      bool

	// top has the file's top-level names. It is nil unless pruning may have to spare the others.
	top  map[string]bool
	root rootClaim
}

// rootClaim says what pruning does about the top-level names that a file lacks.
type rootClaim int

const (
	ownNames      rootClaim = iota // they stay, because the file does not claim the root
	allNames                       // they go: the file is an export of the root, and --force is given
	needsForce                     // they refuse an export of the root
	needsAnExport                  // they refuse another file with --to /
)

// claimOf is asked before --to moves the file.
func (i *importFlags) claimOf(file *v3file.File) rootClaim {
	ofRoot := file.Export && file.Dir == keyspace.Root
	switch {
	case ofRoot && i.force:
		return allNames
	case ofRoot:
		return needsForce
	case i.to != "":
		return needsAnExport
	}
	return ownNames
}

func (i *importFlags) namesIn(file *v3file.File, root rootClaim, v3 bool) (names, error) {
	all := names{dir: file.Dir, v3: v3, whole: file.Whole, export: file.Export, root: root}
	if i.prune && file.Dir == keyspace.Root && !file.Whole {
		all.top = map[string]bool{}
	}
	for n, err := range file.Nodes {
		if err != nil {
			return all, err
		}
		if err := keyfile.CheckDepth(n.Key); err != nil && !v3 { // --to may have made it deeper
			return all, err
		}
		all.first, all.last = cmp.Or(all.first, n.Key), n.Key
		all.hidden = all.hidden || all.isHidden(n.Key)
		if all.top != nil {
			all.top[keyspace.Top(n.Key)] = true
		}
	}
	return all, nil
}

func (n names) isHidden(key string) bool { return !n.v3 && keyspace.HiddenIn(key, n.dir) }

// cover says which keys --prune may remove. Only an export with hidden names says anything about locks
// and the like. A file of one's own may have such a name for a comment.
func (n names) cover(key string) bool {
	switch {
	case n.isOwnDir(key):
		return n.v3 && n.whole
	case n.isHidden(key) && !(n.export && n.hidden):
		return false
	case n.isOtherTop(key):
		return n.root == allNames
	}
	return n.top == nil || n.top[keyspace.Top(key)]
}

func (n names) isOwnDir(key string) bool {
	return key == n.dir || (!n.v3 && key == endpoint.KeyName(n.dir))
}

// isOtherTop reports whether a key is at or below a visible top-level name that the file lacks.
func (n names) isOtherTop(key string) bool {
	if n.top == nil || n.isOwnDir(key) {
		return false
	}
	top := keyspace.Top(key)
	return !n.top[top] && !n.isHidden(top)
}

// checkRoot refuses to prune the root if a top-level name would stay, against the user's expectation.
func (n names) checkRoot(con *console.Console, c comparison) error {
	if n.top == nil || n.root == ownNames || n.root == allNames {
		return nil
	}
	advice := "Add --force to remove such names"
	if n.root == needsAnExport {
		advice = "Only an export of / with --format json or yaml removes such names. " +
			"Omit --to to prune only below the file's own top-level names"
	}
	for there, err := range c.have {
		if err != nil {
			return err
		}
		if n.isOtherTop(there.Key) {
			return refusal("the file lacks the top-level name %s. %s", con.FormatKey(keyspace.Top(there.Key)), advice)
		}
	}
	return nil
}

package share

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"pando/store"
)

// The sides whose content may win when a directory begins to be shared.
const (
	KeepV2 = "v2"
	KeepV3 = "v3"
)

// Begins returns the command for the log that shares a directory. keep is the side whose content wins, "" if none may.
func Begins(dir, keep string) store.Command {
	return store.Command{Method: store.MethodPando, Path: dir, Val: valueShare, PrevValue: keep}
}

// Ends returns the command that ends it and leaves both copies.
func Ends(dir string) store.Command {
	return store.Command{Method: store.MethodPando, Path: dir, Val: valueUnshare}
}

// BeginsSharing reports whether a command is one of Begins.
func BeginsSharing(c *store.Command) bool {
	return c.Method == store.MethodPando && c.Val == valueShare
}

// maxNamed is how many keys an error names.
const maxNamed = 10

// Side is the v3 side of a directory that is to be shared.
type Side struct {
	Keys map[string]string // below the directory
	Auth bool              // the v3 API asks for users
}

// Begin carries out a command of Begins. writes are what the v3 side has to do, in
// one transaction, and the record is for Again: it is empty if the command was refused.
func (s *Sharing) Begin(index, term uint64, c store.Command, v3 Side) (result store.Result, writes []Write, record []byte) {
	refuse := func(code int, cause string) (store.Result, []Write, []byte) {
		return store.Result{Err: store.NewError(code, cause, s.store.View().Index)}, nil, nil
	}
	dir, keys := c.Path, v3.Keys
	for _, other := range s.store.Shares() {
		if other == dir || below(dir, other) || below(other, dir) {
			return refuse(store.CodeKeyExists, other+" is shared already")
		}
	}
	if v3.Auth != s.store.AuthEnabled() {
		return refuse(store.CodeUnauthorized, "only one of the APIs asks for passwords, and through the other everybody could read and write "+dir+". Turn authentication on in both")
	}
	files, why := s.files(dir)
	if why != "" {
		return refuse(store.CodeNotDir, why)
	}
	keep := c.PrevValue
	switch {
	case keep != "":
	case len(keys) == 0, maps.Equal(files, keys):
		keep = KeepV2
	case len(files) == 0:
		keep = KeepV3
	default:
		return refuse(store.CodeCompareFailed, "both APIs have keys there, which differ: "+differences(files, keys)+". Say whose stay by keep=v2 or keep=v3")
	}
	if keep == KeepV3 {
		if why := anyInvalidInV2(keys, dir); why != "" {
			return refuse(store.CodeNotFile, why+". Remove it, or keep the keys of v2")
		}
	}
	do := func(c store.Command) {
		record = appendCommand(record, c)
		s.carryOut(index, term, c)
	}
	if keep == KeepV3 {
		s.replace(difference(files, keys), do)
	} else {
		writes = difference(keys, files)
	}
	do(store.Command{Method: store.MethodPando, Path: dir, Val: valueShare})
	return store.Result{}, writes, record
}

// replace makes the v2 side what the v3 side is.
func (s *Sharing) replace(writes []Write, do func(store.Command)) {
	for _, w := range writes {
		if w.Delete {
			do(store.Command{Method: store.MethodDelete, Path: inKeys(w.Key)})
		} else {
			s.put(w, do)
		}
	}
}

// End carries out a command of Ends.
func (s *Sharing) End(c store.Command) store.Result {
	if !slices.Contains(s.store.Shares(), c.Path) {
		return store.Result{Err: store.NewError(store.CodeKeyNotFound, c.Path+" is not shared", s.store.View().Index)}
	}
	s.store.SetShares(without(s.store.Shares(), c.Path))
	return store.Result{}
}

// files returns the values of all files below a directory of the v2 side. why says what is in the way of one.
func (s *Sharing) files(dir string) (files map[string]string, why string) {
	root, _ := s.store.Applied()
	n, reached := root.Lookup(inKeys(dir))
	files = map[string]string{}
	switch {
	case !n.Dir():
		return nil, strings.TrimPrefix(inKeys(dir)[:reached], store.KeysPrefix) + " has a value"
	case reached == len(inKeys(dir)):
		collect(files, n, dir)
	}
	return files, ""
}

func collect(files map[string]string, dir *store.Node, path string) {
	for n := range dir.Children() {
		if key := path + "/" + n.Name(); n.Dir() {
			collect(files, n, key)
		} else {
			files[key] = n.Value()
		}
	}
}

// difference is what makes one side equal to the other, in the order of the keys. What is equal is left alone, with its TTL or lease: it
// is probably a copy of when the directory was shared before, and the side that has the clock knows when it has to end.
func difference(from, to map[string]string) []Write {
	var writes []Write
	for _, key := range slices.Sorted(maps.Keys(from)) {
		if _, stays := to[key]; !stays {
			writes = append(writes, Write{Key: key, Delete: true})
		}
	}
	for _, key := range slices.Sorted(maps.Keys(to)) {
		if value, there := from[key]; !there || value != to[key] {
			writes = append(writes, Write{Key: key, Value: to[key]})
		}
	}
	return writes
}

// differences names the keys of which the sides have different values, or only one side has one.
func differences(files, keys map[string]string) string {
	var names []string
	for _, w := range difference(files, keys) {
		if len(names) == maxNamed {
			return strings.Join(append(names, "..."), ", ")
		}
		names = append(names, w.Key)
	}
	return strings.Join(names, ", ")
}

// anyInvalidInV2 says of one of the keys why the v2 side cannot have it, "" if it can have all.
func anyInvalidInV2(keys map[string]string, dir string) string {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if why := invalidInV2(key, keys[key]); why != "" {
			return why
		}
		for i := len(dir) + 1; i < len(key); i++ {
			if key[i] != '/' {
				continue
			}
			if _, file := keys[key[:i]]; file {
				return fmt.Sprintf("%.100s is below %.100s, which has a value, too", key, key[:i])
			}
		}
	}
	return ""
}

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

// BeginsSharing reports whether a command is one of Begins or BeginsInSteps.
func BeginsSharing(c *store.Command) bool {
	return (c.Method == store.MethodPando || c.Method == store.MethodShareStep) && c.Val == valueShare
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
	dir, keys := c.Path, v3.Keys
	if err := s.obstacle(dir, v3.Auth); err != nil {
		return store.Result{Err: err}, nil, nil
	}
	r := &recorder{Sharing: s, index: index, term: term}
	files := maps.Collect(s.Applied().filesFrom(dir, dir+"/"))
	switch keep := c.PrevValue; {
	case keep == KeepV3, keep == "" && len(files) == 0:
		if why := anyInvalidInV2(keys, dir); why != "" {
			return store.Result{Err: s.cannotHold(why)}, nil, nil
		}
		r.follow(difference(files, keys), false)
	case keep != "", len(keys) == 0:
		writes = difference(keys, files)
	default:
		if err := s.requireEqual(difference(files, keys)); err != nil {
			return store.Result{Err: err}, nil, nil
		}
	}
	r.do(Begins(dir, ""))
	return store.Result{}, writes, r.record
}

// obstacle says why a directory cannot be shared, whatever its keys are; nil if it can.
func (s *Sharing) obstacle(dir string, v3Auth bool) *store.Error {
	for _, other := range s.store.Shares() {
		if overlap(dir, other) {
			return s.refuse(store.CodeKeyExists, other+" is shared already")
		}
	}
	if v3Auth != s.store.AuthEnabled() {
		return s.refuse(store.CodeUnauthorized, "only one of the APIs asks for passwords, and through the other "+
			"everybody could read and write "+dir+". Turn authentication on in both")
	}
	root, _ := s.store.Applied()
	if n, reached := root.Lookup(inKeys(dir)); !n.Dir() {
		return s.refuse(store.CodeNotDir, strings.TrimPrefix(inKeys(dir)[:reached], store.KeysPrefix)+" has a value")
	}
	return nil
}

func (s *Sharing) isShared(dir string) bool { return slices.Contains(s.store.Shares(), dir) }

func (s *Sharing) refuse(code int, cause string) *store.Error {
	return store.NewError(code, cause, s.store.View().Index)
}

func (s *Sharing) notShared(dir string) *store.Error {
	return s.refuse(store.CodeKeyNotFound, dir+" is not shared")
}

func (s *Sharing) cannotHold(why string) *store.Error {
	return s.refuse(store.CodeNotFile, why+". Remove it, or keep the keys of v2")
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

// requireEqual refuses sides that have differences, and names the first keys.
func (s *Sharing) requireEqual(differences []Write) *store.Error {
	if len(differences) == 0 {
		return nil
	}
	var names []string
	for _, w := range differences[:min(len(differences), maxNamed)] {
		names = append(names, w.Key)
	}
	if len(differences) > maxNamed {
		names = append(names, "...")
	}
	return s.refuse(store.CodeCompareFailed, "both APIs have keys there, which differ: "+strings.Join(names, ", ")+
		". Choose which to keep with keep=v2 or keep=v3")
}

const bothValues = "%.100s is below %.100s, which has a value, too"

// anyInvalidInV2 says of one of the keys why the v2 side cannot have it, "" if it can have all.
func anyInvalidInV2(keys map[string]string, dir string) string {
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		if why := invalidInV2(key, keys[key]); why != "" {
			return why
		}
		for parent := range parents(key, dir) {
			if _, file := keys[parent]; file {
				return fmt.Sprintf(bothValues, key, parent)
			}
		}
	}
	return ""
}

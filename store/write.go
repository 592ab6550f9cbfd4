package store

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/eventhistory"
	"pando/tree"
)

// oldest is the year 2000. If set or create gets an earlier expiration, the node is permanent.
var oldest = time.Date(2000, 1, 1, 0, 0, 0, 0, time.UTC).UnixNano()

// plausible returns the expiration that set and create use; 0 is none. Update and compareAndSwap take any.
func plausible(expiration int64) int64 {
	if expiration < oldest {
		return 0
	}
	return expiration
}

// set makes a node or replaces a file: docs/dev/spec/keys.md, sections 7.1 and 14.
func (s *Store) set(path string, c *Command) (*eventhistory.Event, *Error) {
	old, reached := s.tree.Lookup(path)
	found := reached == len(path)
	switch {
	case !found && (!old.Dir() || c.refreshes()):
		return nil, missing(path, old, reached, s.index)
	case readOnly(path):
		return s.refuse(CodeRootReadOnly, "/")
	case found && old.Dir():
		return s.refuse(CodeNotFile, path)
	}
	r := s.newRecord(actionSet, path, s.index+1)
	if found {
		s.setPrev(r, old)
	}
	r.Refresh = c.refreshes()
	s.write(r, old, c.Dir, c.Val, plausible(c.Expiration))
	return s.commit(r, nil), nil
}

// create makes a node that must not be there yet: docs/dev/spec/keys.md, section 7.2.
func (s *Store) create(path string, c *Command) (*eventhistory.Event, *Error) {
	if readOnly(path) {
		return s.refuse(CodeRootReadOnly, "/")
	}
	last, reached := s.tree.Lookup(path)
	switch {
	case reached == len(path):
		return s.refuse(CodeKeyExists, path)
	case !last.Dir():
		return nil, missing(path, last, reached, s.index)
	}
	r := s.newRecord(actionCreate, path, s.index+1)
	s.write(r, nil, c.Dir, c.Val, plausible(c.Expiration))
	return s.commit(r, nil), nil
}

// post makes a child of path that is named after the index: docs/dev/spec/keys.md, section 8.
func (s *Store) post(path string, c *Command) (*eventhistory.Event, *Error) {
	if path == "/" {
		path = ""
	}
	const digits = 20
	index := strconv.FormatUint(s.index+1, 10)
	return s.create(path+"/"+"00000000000000000000"[:digits-len(index)]+index, c)
}

// write makes the node of a record in the tree, and fills in the rest of the record. The caller has made sure that no
// file is in the way. A refresh keeps the value of old. The event shares the tree's copy of a value.
func (s *Store) write(r *record, old *tree.Node, dir bool, value string, expiration int64) {
	path := r.Node.Key
	value = s.stored(path, value)
	a := tree.Attr{Created: r.Node.CreatedIndex, Modified: r.Node.ModifiedIndex, Expiration: expiration}
	switch {
	case dir:
		s.tree.PutDir(path, a)
	case r.Refresh:
		s.tree.PutNode(path, old.WithAttr(a))
		value = old.Value()
	default:
		file := tree.NewFile(path[strings.LastIndexByte(path, '/')+1:], value, a)
		s.tree.PutNode(path, file)
		value = file.Value()
	}
	s.setContent(r, dir, value, expiration)
}

// setDue keeps track of a node whose expiration was old; 0 stands for none.
func (s *Store) setDue(path string, old, expiration int64) {
	switch {
	case expiration != 0:
		if s.replaying {
			path = strings.Clone(path) // it may be a part of the log
		}
		s.due.set(path, expiration)
	case old != 0:
		s.due.remove(path)
	}
}

// update changes the value and the TTL of a file, or the TTL of a directory: docs/dev/spec/keys.md, section 7.3. A
// directory keeps its modifiedIndex, although the event says otherwise.
func (s *Store) update(path string, c *Command) (*eventhistory.Event, *Error) {
	if readOnly(path) {
		return s.refuse(CodeRootReadOnly, "/")
	}
	old, err := s.find(path)
	if err != nil {
		return nil, err
	}
	if !old.Dir() {
		return s.replace(actionUpdate, path, old, c), nil
	}
	if c.Val != "" {
		return s.refuse(CodeNotFile, path)
	}
	r := s.newRecord(actionUpdate, path, old.Created())
	s.setPrev(r, old)
	s.tree.SetExpiration(path, c.Expiration)
	s.setContent(r, true, "", c.Expiration)
	r.Refresh = c.refreshes()
	return s.commit(r, nil), nil
}

// compareAndSwap changes a file if it is what the command says: docs/dev/spec/keys.md, section 7.4.
func (s *Store) compareAndSwap(path string, c *Command) (*eventhistory.Event, *Error) {
	if readOnly(path) {
		return s.refuse(CodeRootReadOnly, "/")
	}
	old, err := s.compare(path, c)
	if err != nil {
		return nil, err
	}
	return s.replace(actionCompareAndSwap, path, old, c), nil
}

// replace gives a file a new value and TTL; createdIndex stays.
func (s *Store) replace(action, path string, old *tree.Node, c *Command) *eventhistory.Event {
	r := s.newRecord(action, path, old.Created())
	s.setPrev(r, old)
	r.Refresh = c.refreshes()
	s.write(r, old, false, c.Val, c.Expiration)
	return s.commit(r, nil)
}

// compare returns the file at path if it is what the command says.
func (s *Store) compare(path string, c *Command) (*tree.Node, *Error) {
	n, err := s.find(path)
	if err != nil {
		return nil, err
	}
	if n.Dir() {
		return nil, NewError(CodeNotFile, path, s.index)
	}
	value := c.PrevValue == "" || s.stored(path, c.PrevValue) == n.Value()
	index := c.PrevIndex == 0 || c.PrevIndex == n.Modified()
	switch {
	case value && index:
		return n, nil
	case index:
		return nil, s.compareFailed("[", c.PrevValue, " != ", n.Value(), "]")
	case value:
		return nil, s.compareFailed(fmt.Sprintf("[%d != %d]", c.PrevIndex, n.Modified()))
	}
	return nil, s.compareFailed("[", c.PrevValue, " != ", n.Value(), fmt.Sprintf("] [%d != %d]", c.PrevIndex, n.Modified()))
}

// compareFailed copies no long value: many short requests may fail on it at once.
func (s *Store) compareFailed(cause ...string) *Error {
	const long = 4 << 10
	e := NewError(CodeCompareFailed, "", s.index)
	for _, part := range cause {
		if len(part) > long {
			part, e.whole = part[:long]+"...", new(slices.Clone(cause))
		}
		e.Cause += part
	}
	return e
}

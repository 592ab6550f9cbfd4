package ctl

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"time"

	"pando/client"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3file"
)

// exportFormats are the values of `export --format`.
//
//	json   the body of GET /v2/keys/DIR?recursive=true&sorted=true, which curl saves too
//	flat   [{"key":"/a/b","value":"1","ttl":30}, ...]
//	yaml   a: {b: "1"}, without TTLs
var exportFormats = []string{"json", "flat", "yaml"}

func export(f *flags) action {
	format := f.String("format", "json", "`Format`: json (what the API answers), flat (a list) or yaml (nested, without TTLs).")
	toV3 := f.String("to-etcd3", "", "`URL` of a cluster: write the keys to its v3 API, with leases for TTLs, and print none.")
	return func(ctx context.Context, s *session, words []string) error {
		switch {
		case !slices.Contains(exportFormats, *format):
			return usage(fmt.Sprintf("Error:  --format is one of %s", strings.Join(exportFormats, ", ")))
		case s.given["to-etcd3"] && s.v3:
			return notWithV3("--to-etcd3", "it takes keys of the v2 API; mirror --v3 --once copies from v3 to v3")
		case s.given["to-etcd3"] && s.given["format"]:
			return usage("Error:  --to-etcd3 writes no file, so it has no --format")
		}
		at := target{key: s.oneDir(words), whole: true, both: s.given["to-etcd3"]}
		return s.on(ctx, at, func(space keyspace.Space) error {
			o := everythingSpilled()
			o.TTLs = *format != "yaml"
			l, err := s.read(ctx, space, at.key, o)
			switch {
			case err != nil:
				return err
			case s.given["to-etcd3"]:
				return s.exportToV3(ctx, l, *toV3)
			case *format == "yaml":
				return s.exportYAML(l)
			case *format == "flat" && s.v3:
				return v3file.WriteFlat(s.out, l)
			case *format == "flat":
				return s.exportFlat(l)
			case s.v3:
				return v3file.WriteJSON(s.out, l, l.Sorted)
			}
			return s.exportJSON(l)
		})
	}
}

// wireNode is a node as the API writes it.
type wireNode struct {
	Key           string      `json:"key,omitempty"`
	Key64         []byte      `json:"key64,omitempty"`
	Value         *string     `json:"value,omitempty"`
	Value64       []byte      `json:"value64,omitempty"`
	Dir           bool        `json:"dir,omitempty"`
	Expiration    *time.Time  `json:"expiration,omitempty"`
	TTL           int64       `json:"ttl,omitempty"`
	Nodes         []*wireNode `json:"nodes,omitzero"`
	ModifiedIndex uint64      `json:"modifiedIndex,omitempty"`
	CreatedIndex  uint64      `json:"createdIndex,omitempty"`
}

func newWireNode(n *client.Node) *wireNode {
	e := v3file.Encodable(n)
	w := &wireNode{
		Key: n.Key, Key64: e.Key64, Value64: e.Value64, Dir: n.Dir, Expiration: n.Expiration, TTL: n.TTL,
		ModifiedIndex: n.ModifiedIndex, CreatedIndex: n.CreatedIndex,
	}
	if !n.Dir && e.Value64 == nil {
		w.Value = &n.Value
	}
	return w
}

// entriesOf has the node of a listing, and then what is below it.
func entriesOf(l *keyspace.Listing) iter.Seq2[keyspace.Entry, error] {
	return func(yield func(keyspace.Entry, error) bool) {
		if yield(keyspace.Entry{Node: l.Node, Full: l.Count > 1}, nil) {
			l.Below(yield)
		}
	}
}

func (s *session) exportJSON(l *keyspace.Listing) error {
	nested, err := keyspace.Count(keyspace.Map(l.Below, func(e keyspace.Entry) (any, bool) { return nil, e.Full }))
	if err != nil {
		return err
	}
	var node bytes.Buffer
	to := json.NewEncoder(&node)
	to.SetEscapeHTML(false)
	var ends []string // of the directories that are open
	closeTo := func(depth int) {
		for ; len(ends) > depth; ends = ends[:len(ends)-1] {
			fmt.Fprint(s.out, ends[len(ends)-1])
		}
	}
	before := fmt.Sprintf(`{"action":%q,"node":`, l.Action)
	for e, err := range entriesOf(l) {
		if err != nil {
			return err
		}
		w := newWireNode(e.Node)
		if e.Full || e.Dir && e.Depth == 1 && nested == 0 { // or the file would look like a listing that is not recursive
			w.Nodes = []*wireNode{}
		}
		node.Reset()
		if err := to.Encode(w); err != nil {
			return err
		}
		closeTo(e.Depth)
		text, next := strings.TrimSuffix(node.String(), "\n"), ","
		if e.Full {
			end := strings.LastIndexByte(text, ']')
			text, next, ends = text[:end], "", append(ends, text[end:])
		}
		fmt.Fprint(s.out, before, text)
		before = next
	}
	closeTo(0)
	_, err = fmt.Fprintln(s.out, "}") // the writer keeps its first error
	return err
}

// flatEntry is an element of the list that --format flat writes.
type flatEntry struct {
	Key     string `json:"key"`
	Value   string `json:"value"`
	Value64 []byte `json:"value64,omitempty"`
	Dir     bool   `json:"dir,omitempty"`
	TTL     int64  `json:"ttl,omitempty"`
	Key64   []byte `json:"key64,omitempty"`
	// Level is how far the first entry is below the exported directory. It is there only if that is not
	// the lowest one that has all keys.
	Level *int `json:"level,omitempty"`
}

// exportFlat leaves out the directories that come with what is in them.
func (s *session) exportFlat(l *keyspace.Listing) error {
	top, common := cmp.Or(l.Node.Key, keyspace.Root), "" // the root has no name in an answer
	entries := keyspace.Map(entriesOf(l), func(n keyspace.Entry) (flatEntry, bool) {
		ttl, e := keyspace.TTLOfCopy(n.Node), v3file.Encodable(n.Node)
		return flatEntry{
			Key: cmp.Or(n.Key, top), Key64: e.Key64, Value: e.Value, Value64: e.Value64, Dir: n.Dir, TTL: ttl,
		}, !n.Full || ttl != 0
	})
	for entry, err := range entries {
		if err != nil {
			return err
		}
		common = keyfile.Above(cmp.Or(common, path.Dir(entry.Key)), entry.Key)
	}
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	separator := "["
	for entry, err := range entries {
		if err != nil {
			return err
		}
		if separator == "[" && common != top {
			entry.Level = new(strings.Count(strings.TrimPrefix(entry.Key, strings.TrimSuffix(top, "/")), "/"))
		}
		fmt.Fprint(s.out, separator)
		if err := to.Encode(entry); err != nil { // with a line break behind it
			return err
		}
		separator = ","
	}
	fmt.Fprintln(s.out, "]")
	return nil
}

func (s *session) exportYAML(l *keyspace.Listing) error {
	lost := "TTLs"
	if s.v3 {
		lost = "leases"
	} else if !l.Node.Dir {
		return errors.New("yaml is for directories: " + l.Node.Key + " is a key")
	}
	expiring, err := v3file.WriteYAML(s.out, l, s.v3)
	if expiring > 0 {
		s.warn(fmt.Sprintf("yaml has no place for %s: %d keys would be permanent after an import. "+
			"--format flat keeps them.", lost, expiring))
	}
	return err
}

package ctl

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"pando/client"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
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
			o := everything()
			o.TTLs = *format != "yaml"
			l, err := s.read(ctx, space, at.key, o)
			switch {
			case err != nil:
				return err
			case s.given["to-etcd3"]:
				return s.exportToV3(ctx, l, *toV3)
			case s.v3:
				return s.exportV3(l, *format)
			case *format == "json":
				return s.exportJSON(l.Response)
			case *format == "flat":
				return s.exportFlat(itemsOf(l.Node))
			}
			return s.exportYAML(l.Node)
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
	Expiration    string      `json:"expiration,omitempty"`
	TTL           int64       `json:"ttl,omitempty"`
	Nodes         []*wireNode `json:"nodes,omitzero"`
	ModifiedIndex uint64      `json:"modifiedIndex,omitempty"`
	CreatedIndex  uint64      `json:"createdIndex,omitempty"`
}

func newWireNode(n *client.Node) *wireNode {
	w := &wireNode{Key: n.Key, Key64: unlessUTF8(n.Key), Dir: n.Dir, TTL: n.TTL, ModifiedIndex: n.ModifiedIndex, CreatedIndex: n.CreatedIndex}
	if n.Expiration != nil {
		w.Expiration = n.Expiration.Format("2006-01-02T15:04:05.999999999Z07:00")
	}
	switch {
	case n.Dir:
	case utf8.ValidString(n.Value):
		w.Value = &n.Value
	default:
		w.Value64 = []byte(n.Value)
	}
	for _, child := range n.Nodes {
		w.Nodes = append(w.Nodes, newWireNode(child))
	}
	return w
}

// unlessUTF8 returns the bytes of a key that a string of JSON cannot hold, and otherwise nil.
func unlessUTF8(key string) []byte {
	if utf8.ValidString(key) {
		return nil
	}
	return []byte(key)
}

func (s *session) exportJSON(r *client.Response) error {
	top := newWireNode(r.Node)
	if !slices.ContainsFunc(top.Nodes, func(n *wireNode) bool { return n.Nodes != nil }) {
		for _, n := range top.Nodes {
			if n.Dir { // or the file would look like a listing that is not recursive
				n.Nodes = []*wireNode{}
			}
		}
	}
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	return to.Encode(struct {
		Action string    `json:"action"`
		Node   *wireNode `json:"node"`
	}{r.Action, top})
}

// flatEntry is an element of the list that --format flat writes.
type flatEntry struct {
	item
	Key64 []byte `json:"key64,omitempty"`
	// Level is how far the first entry is below the exported directory. It is there only if that is not
	// the lowest one that has all keys.
	Level *int `json:"level,omitempty"`
}

// flatEntries leaves out the directories that come with what is in them.
func flatEntries(items []item) (entries []flatEntry) {
	full, top, common := parents(items), items[0], ""
	for _, i := range items {
		if !i.Dir || !full[i.Key] || i.TTL != 0 {
			entries = append(entries, flatEntry{item: i.encodable(), Key64: unlessUTF8(i.Key)})
			common = keyfile.Above(cmp.Or(common, path.Dir(i.Key)), i.Key)
		}
	}
	if top.Dir && common != top.Key {
		entries[0].Level = new(strings.Count(strings.TrimPrefix(entries[0].Key, strings.TrimSuffix(top.Key, "/")), "/"))
	}
	return entries
}

func (s *session) exportFlat(items []item) error {
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	separator := "["
	for _, entry := range flatEntries(items) {
		fmt.Fprint(s.out, separator)
		if err := to.Encode(entry); err != nil { // with a line break behind it
			return err
		}
		separator = ","
	}
	fmt.Fprintln(s.out, "]")
	return nil
}

func (s *session) exportYAML(root *client.Node) error {
	if !root.Dir {
		return errors.New("yaml is for directories: " + root.Key + " is a key")
	}
	lost := 0
	root.Walk(func(n *client.Node) {
		if keyspace.TTLOfCopy(n) > 0 {
			lost++
		}
	})
	if lost > 0 {
		fmt.Fprintf(s.err, "warning: yaml has no place for TTLs: %d keys would be permanent after an import. --format flat keeps them.\n", lost)
	}
	fmt.Fprint(s.out, keyfile.Origin(cmp.Or(root.Key, "/"))) // the root has no name in an answer
	to := yaml.NewEncoder(s.out)
	defer to.Close()
	return to.Encode(yamlOf(root))
}

// yamlOf keeps the order of the keys. A value is a string, whatever it looks like.
func yamlOf(n *client.Node) *yaml.Node {
	if !n.Dir {
		return yamlString(n.Value)
	}
	m := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	for _, child := range n.Nodes {
		m.Content = append(m.Content, yamlString(path.Base(child.Key)), yamlOf(child))
	}
	return m
}

// yamlString is text in a form that is read back as it is: !!binary if it is not UTF-8. The library
// quotes what would be taken for a number, but writes some blanks and line breaks so that they change.
func yamlString(text string) *yaml.Node {
	n := &yaml.Node{}
	n.SetString(text)
	fragile := text == "<<" || text != strings.TrimLeft(text, " \t\n") ||
		strings.ContainsFunc(text, func(r rune) bool { return r != '\n' && !unicode.IsPrint(r) })
	if fragile && utf8.ValidString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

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
	"time"
	"unicode"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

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
				return s.exportFlat(l.Node)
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
	for _, child := range n.Nodes {
		w.Nodes = append(w.Nodes, newWireNode(child))
	}
	return w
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

// flatEntries leaves out the directories that come with what is in them.
func flatEntries(root *client.Node) (entries []flatEntry) {
	top, common := cmp.Or(root.Key, keyspace.Root), "" // the root has no name in an answer
	root.Walk(func(n *client.Node) {
		key, ttl, e := cmp.Or(n.Key, top), keyspace.TTLOfCopy(n), v3file.Encodable(n)
		if len(n.Nodes) == 0 || ttl != 0 {
			entries = append(entries, flatEntry{
				Key: key, Key64: e.Key64, Value: e.Value, Value64: e.Value64, Dir: n.Dir, TTL: ttl,
			})
			common = keyfile.Above(cmp.Or(common, path.Dir(key)), key)
		}
	})
	if root.Dir && common != top {
		entries[0].Level = new(strings.Count(strings.TrimPrefix(entries[0].Key, strings.TrimSuffix(top, "/")), "/"))
	}
	return entries
}

func (s *session) exportFlat(root *client.Node) error {
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	separator := "["
	for _, entry := range flatEntries(root) {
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

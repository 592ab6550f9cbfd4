package ctl

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"pando/client"
	"pando/internal/keyspace"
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
		at := target{key: s.oneDir(words), whole: true}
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
	Value         *string     `json:"value,omitempty"`
	Value64       []byte      `json:"value64,omitempty"`
	Dir           bool        `json:"dir,omitempty"`
	Expiration    string      `json:"expiration,omitempty"`
	TTL           int64       `json:"ttl,omitempty"`
	Nodes         []*wireNode `json:"nodes,omitempty"`
	ModifiedIndex uint64      `json:"modifiedIndex,omitempty"`
	CreatedIndex  uint64      `json:"createdIndex,omitempty"`
}

func newWireNode(n *client.Node) *wireNode {
	w := &wireNode{Key: n.Key, Dir: n.Dir, TTL: n.TTL, ModifiedIndex: n.ModifiedIndex, CreatedIndex: n.CreatedIndex}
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

func (s *session) exportJSON(r *client.Response) error {
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	return to.Encode(struct {
		Action string    `json:"action"`
		Node   *wireNode `json:"node"`
	}{r.Action, newWireNode(r.Node)})
}

func (s *session) exportFlat(items []item) error {
	full := parents(items)
	to := json.NewEncoder(s.out)
	to.SetEscapeHTML(false)
	separator := "["
	for _, i := range items {
		if i.Dir && full[i.Key] && i.TTL == 0 {
			continue // it comes with what is in it
		}
		fmt.Fprint(s.out, separator)
		if err := to.Encode(i.encodable()); err != nil { // with a line break behind it
			return err
		}
		separator = ","
	}
	if separator == "[" {
		fmt.Fprint(s.out, separator)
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
		if n.TTL > 0 {
			lost++
		}
	})
	if lost > 0 {
		fmt.Fprintf(s.err, "warning: yaml has no place for TTLs: %d keys would be permanent after an import. --format flat keeps them.\n", lost)
	}
	if root.Key != "" { // the root has no name in an answer
		fmt.Fprintf(s.out, yamlOrigin, root.Key)
	}
	to := yaml.NewEncoder(s.out)
	defer to.Close()
	return to.Encode(yamlOf(root))
}

// yamlOf keeps the order of the keys. A value is a string, whatever it looks like.
func yamlOf(n *client.Node) *yaml.Node {
	if !n.Dir {
		value := &yaml.Node{}
		value.SetString(n.Value) // quoted where it would be read as something else; !!binary if not UTF-8
		return value
	}
	m := &yaml.Node{Kind: yaml.MappingNode, Tag: "!!map"}
	for _, child := range n.Nodes {
		name := &yaml.Node{}
		name.SetString(path.Base(child.Key))
		if name.Value == "<<" { // without quotes it merges mappings
			name.Style = yaml.DoubleQuotedStyle
		}
		m.Content = append(m.Content, name, yamlOf(child))
	}
	return m
}

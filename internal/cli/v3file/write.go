package v3file

import (
	"bufio"
	"encoding/json"
	"fmt"
	"strings"
	"time"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// Node is a node as an export writes it in JSON. The fields have the order of the v2 API.
type Node struct {
	Key           string     `json:"key,omitempty"`
	Key64         []byte     `json:"key64,omitempty"`
	Value         *string    `json:"value,omitempty"`
	Value64       []byte     `json:"value64,omitempty"`
	Dir           bool       `json:"dir,omitempty"`
	Expiration    *time.Time `json:"expiration,omitempty"` // only for v2
	TTL           int64      `json:"ttl,omitempty"`
	Lease         int64      `json:"lease,omitempty,string"` // keys with the same one expire together
	Nodes         []Node     `json:"nodes,omitzero"`         // only for v2
	ModifiedIndex uint64     `json:"modifiedIndex,omitempty"`
	CreatedIndex  uint64     `json:"createdIndex,omitempty"`
	// Level is how far the first key of a bare list is below the exported directory, unless that is 1.
	Level *int `json:"level,omitempty"`
}

// NodeOf fills in the fields that every export has.
func NodeOf(n *client.Node) Node {
	e := Encodable(n)
	one := Node{Key: e.Key, Key64: e.Key64, Value64: e.Value64, Dir: e.Dir, TTL: e.TTL, Lease: e.Lease}
	if !e.Dir && e.Value64 == nil {
		one.Value = &e.Value
	}
	return one
}

// Encodable returns a copy of a node whose key and value JSON keeps whole. nil stays nil.
func Encodable(n *client.Node) *client.Node {
	if n == nil {
		return nil
	}
	e := *n
	if !utf8.ValidString(n.Key) {
		e.Key, e.Key64 = "", []byte(n.Key)
	}
	if !utf8.ValidString(n.Value) {
		e.Value, e.Value64 = "", []byte(n.Value)
	}
	return &e
}

// WriteJSON writes nodes of a listing in the form of an answer of the v2 API.
func WriteJSON(w *bufio.Writer, l *keyspace.Listing, nodes keyspace.Nodes) error {
	field, name := "key", any(l.Node.Key)
	if !utf8.ValidString(l.Node.Key) {
		field, name = "key64", []byte(l.Node.Key)
	}
	text, err := json.Marshal(name)
	if err != nil {
		return err
	}
	fmt.Fprintf(w, `{"action":"get","api":"v3","revision":%d,"node":{%q:%s,"dir":true,"nodes":`+"\n",
		l.Index, field, text)
	addIndexes := func(one *Node, n *client.Node) {
		one.ModifiedIndex, one.CreatedIndex = n.ModifiedIndex, n.CreatedIndex
	}
	if err := writeList(w, nodes, addIndexes); err != nil {
		return err
	}
	_, err = w.WriteString("}}\n")
	return err
}

// WriteFlat writes a bare list.
func WriteFlat(w *bufio.Writer, l *keyspace.Listing) error {
	first := true
	addLevel := func(one *Node, n *client.Node) {
		if first {
			if level := levelOf(n.Key, l.Node.Key); level != 1 {
				one.Level = &level
			}
		}
		first = false
	}
	if err := writeList(w, l.Sorted, addLevel); err != nil {
		return err
	}
	return w.WriteByte('\n')
}

// levelOf counts the names that a key has more than a directory.
func levelOf(key, dir string) int {
	dir = strings.TrimSuffix(dir, "/")
	if dir == "" && !strings.HasPrefix(key, "/") {
		key = "/" + key
	}
	return strings.Count(key[len(dir):], "/")
}

// writeList writes a node on each line. After a failure the list stays open, so nobody imports it.
func writeList(w *bufio.Writer, nodes keyspace.Nodes, complete func(*Node, *client.Node)) error {
	to := json.NewEncoder(w)
	to.SetEscapeHTML(false)
	fmt.Fprint(w, "[")
	separator := ""
	for n, err := range nodes {
		if err != nil {
			return err
		}
		one := NodeOf(n)
		complete(&one, n)
		fmt.Fprint(w, separator)
		if err := to.Encode(one); err != nil {
			return err
		}
		separator = ","
	}
	return w.WriteByte(']')
}

package ctl

import (
	"path"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/keyspace"
)

// item is a key, or a directory, as the files of the v2 API have it.
type item struct {
	Key     string `json:"key"`
	Value   string `json:"value"`
	Value64 []byte `json:"value64,omitempty"` // the value, where that is no UTF-8
	Dir     bool   `json:"dir,omitempty"`
	TTL     int64  `json:"ttl,omitempty"` // seconds that are left; 0: permanent
}

func itemsOf(root *client.Node) []item {
	var all []item
	root.Walk(func(n *client.Node) {
		key := n.Key
		if key == "" {
			key = "/" // the root has no name in an answer
		}
		all = append(all, item{Key: key, Value: n.Value, Dir: n.Dir, TTL: keyspace.TTLOfCopy(n)})
	})
	return all
}

// encodable has the value in the field in which JSON keeps it whole.
func (i item) encodable() item {
	if !utf8.ValidString(i.Value) {
		i.Value, i.Value64 = "", []byte(i.Value)
	}
	return i
}

// parents are the directories that have something in them.
func parents(items []item) map[string]bool {
	m := map[string]bool{}
	for _, i := range items {
		if i.Key != "/" {
			m[path.Dir(i.Key)] = true
		}
	}
	return m
}

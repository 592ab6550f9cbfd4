package keyspace

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"path"
	"sync"

	"pando/client"
	"pando/internal/cli/spill"
)

// spilledAnswer takes the nodes out of an answer while it arrives. It is still one answer, so it is of
// one index, and the server does not wait for whoever uses the keys.
type spilledAnswer struct {
	past   bool
	tokens *json.Decoder
	begun  int         // nodes
	below  *spill.List // in the order of the answer, with their depth and whether they have nodes
}

var errNoListing = errors.New("the answer is no listing of keys")

// decode implements endpoint.Decoder. What is left of the answer has only the top node.
func (a *spilledAnswer) decode(body io.Reader, into any) error {
	a.tokens, a.below = json.NewDecoder(body), &spill.List{}
	rest := map[string]any{}
	err := a.fields(func(name string) (err error) {
		if name == "node" {
			rest[name], _, err = a.node(0)
			return err
		}
		rest[name] = new(json.RawMessage)
		return a.tokens.Decode(rest[name])
	})
	switch {
	case err == io.EOF:
		return io.ErrUnexpectedEOF
	case err != nil:
		return err
	case rest["node"] == nil && !a.past:
		return errNoListing
	}
	text, _ := json.Marshal(rest) // it was JSON before
	return json.Unmarshal(text, into)
}

// elements calls read for each element of a list or an object, which may be null.
func (a *spilledAnswer) elements(opening json.Delim, read func() error) error {
	first, err := a.tokens.Token()
	if first == nil {
		return err
	}
	if first != opening {
		return errNoListing
	}
	for a.tokens.More() {
		if err := read(); err != nil {
			return err
		}
	}
	_, err = a.tokens.Token()
	return err
}

func (a *spilledAnswer) fields(read func(name string) error) error {
	return a.elements('{', func() error {
		token, err := a.tokens.Token()
		if name, ok := token.(string); ok {
			return read(name)
		}
		return cmp.Or(err, errNoListing)
	})
}

func (a *spilledAnswer) node(depth int) (n *client.Node, full bool, err error) {
	n, before := &client.Node{}, a.begun
	err = a.fields(func(name string) error {
		if name == "nodes" {
			return a.elements('[', func() error { return a.child(depth + 1) })
		}
		return a.tokens.Decode(fieldOf(n, name))
	})
	return n, a.begun > before, err
}

func (a *spilledAnswer) child(depth int) error {
	a.begun++
	rank := spill.Rank(a.begun)
	n, full, err := a.node(depth)
	if n.Decode(); a.past { // as in client.GetAt
		n.TTL = TTLOfCopy(n)
	}
	a.below.Add(rank, spill.Item{Node: n, Number: depth, Flag: full})
	return err
}

func fieldOf(n *client.Node, name string) any {
	switch name {
	case "key":
		return &n.Key
	case "key64":
		return &n.Key64
	case "value":
		return &n.Value
	case "value64":
		return &n.Value64
	case "dir":
		return &n.Dir
	case "ttl":
		return &n.TTL
	case "expiration":
		return &n.Expiration
	case "createdIndex":
		return &n.CreatedIndex
	case "modifiedIndex":
		return &n.ModifiedIndex
	}
	return new(json.RawMessage)
}

// complete adds the nodes to the listing of the top one.
func (a *spilledAnswer) complete(l *Listing) {
	top, _ := Collect(l.Sorted) // a list has no errors
	below := a.below.Sorted()
	l.Count += a.below.Count
	l.Below = Map(below, func(it spill.Item) (Entry, bool) {
		return Entry{Node: it.Node, Name: path.Base(it.Key), Depth: it.Number, Full: it.Flag}, true
	})
	byKey := sync.OnceValue(func() Nodes { // /a-b comes between /a and /a/b
		var all spill.List
		all.Add("", spill.Item{Node: top[0]})
		for it, err := range below {
			if err != nil {
				return Failed[*client.Node](err)
			}
			all.Add(it.Key, it)
		}
		return NodesOf(all.Sorted())
	})
	l.Sorted = func(yield func(*client.Node, error) bool) { byKey()(yield) }
}

package keyspace

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"path"
	"reflect"
	"sync"

	"pando/client"
	"pando/internal/cli/spill"
)

// spilledAnswer takes the nodes out of an answer while it arrives. It is still one answer, so it is of
// one index, and the server does not wait for whoever uses the keys.
type spilledAnswer struct {
	past  bool
	begun int         // nodes
	below *spill.List // in the order of the answer, with their depth and whether they have nodes
}

// decode implements endpoint.Decoder. What is left of the answer has only the top node.
// json.DefaultOptionsV1 must not be among the options, because it reads the whole answer first.
func (a *spilledAnswer) decode(body io.Reader, into any) error {
	a.below = &spill.List{}
	err := json.UnmarshalRead(body, into, json.WithUnmarshalers(json.UnmarshalFromFunc(a.spillNodes)),
		jsontext.AllowInvalidUTF8(true), jsontext.AllowDuplicateNames(true))
	if err != nil { // or the next server's response would be merged with this part
		reflect.ValueOf(into).Elem().SetZero()
	}
	return err
}

// spillNodes decodes the nodes of a directory into a.below, and leaves the directory without any.
func (a *spilledAnswer) spillNodes(d *jsontext.Decoder, _ *client.Nodes) error {
	if d.PeekKind() != '[' {
		return errors.ErrUnsupported // package json then accepts null, and refuses anything else
	}
	if _, err := d.ReadToken(); err != nil {
		return err
	}
	depth := d.StackDepth() / 2 // each directory opens an object and an array
	for d.PeekKind() != ']' {
		a.begun++
		n, place := &client.Node{}, a.begun
		if err := json.UnmarshalDecode(d, n); err != nil {
			return err
		}
		n.Decode()
		if a.past { // as in client.GetAt
			n.TTL = TTLOfCopy(n)
		}
		a.below.Add(spill.Rank(place), spill.Item{Node: n, Number: depth, Flag: a.begun > place})
	}
	_, err := d.ReadToken()
	return err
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

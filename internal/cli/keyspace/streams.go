package keyspace

import (
	"cmp"
	"errors"
	"fmt"
	"iter"
	"slices"
	"strings"

	"pando/client"
	"pando/internal/cli/spill"
)

// Each is a stream of the elements of a slice.
func Each[T any](all []T) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for _, one := range all {
			if !yield(one, nil) {
				return
			}
		}
	}
}

// Failed is a stream that has only an error.
func Failed[T any](err error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) { yield(*new(T), err) }
}

// NodesOf is a stream of the nodes of items.
func NodesOf(items iter.Seq2[spill.Item, error]) Nodes {
	return Map(items, func(it spill.Item) (*client.Node, bool) { return it.Node, true })
}

// Count reads a stream to its end, and keeps nothing.
func Count[T any](stream iter.Seq2[T, error]) (n int, err error) {
	for _, err := range stream {
		if err != nil {
			return 0, err
		}
		n++
	}
	return n, nil
}

// Collect reads a stream to its end.
func Collect[T any](stream iter.Seq2[T, error]) (all []T, err error) {
	for one, err := range stream {
		if err != nil {
			return nil, err
		}
		all = append(all, one)
	}
	return all, nil
}

// Map is a stream of what convert returns, without the elements for which it returns false.
func Map[A, B any](stream iter.Seq2[A, error], convert func(A) (B, bool)) iter.Seq2[B, error] {
	return func(yield func(B, error) bool) {
		for a, err := range stream {
			if err != nil {
				yield(*new(B), err)
				return
			}
			if b, keep := convert(a); keep && !yield(b, nil) {
				return
			}
		}
	}
}

// Checked is a stream that calls check before it yields an element, and ends if check fails.
func Checked[T any](stream iter.Seq2[T, error], check func(T) error) iter.Seq2[T, error] {
	return func(yield func(T, error) bool) {
		for one, err := range stream {
			if err == nil {
				err = check(one)
			}
			if !yield(one, err) || err != nil {
				return
			}
		}
	}
}

// Sort orders nodes by their keys, and returns them.
func Sort(nodes []*client.Node) []*client.Node {
	slices.SortFunc(nodes, func(a, b *client.Node) int { return cmp.Compare(a.Key, b.Key) })
	return nodes
}

// Pair is what two streams have for one key. One of the nodes may be nil.
type Pair struct{ A, B *client.Node }

// Merge joins two sorted streams. It reads a no further than one node beyond the current pair.
func Merge(a, b Nodes) iter.Seq2[Pair, error] {
	return func(yield func(Pair, error) bool) {
		next, stop := iter.Pull2(a)
		defer stop()
		head, err, _ := next() // nil at the end
		for n, failed := range b {
			for err = cmp.Or(err, failed); err == nil && head != nil && head.Key < n.Key; head, err, _ = next() {
				if !yield(Pair{A: head}, nil) {
					return
				}
			}
			if err != nil {
				break
			}
			pair := Pair{B: n}
			if head != nil && head.Key == n.Key {
				pair.A = head
				head, err, _ = next()
			}
			if !yield(pair, nil) {
				return
			}
		}
		for ; err == nil && head != nil; head, err, _ = next() {
			if !yield(Pair{A: head}, nil) {
				return
			}
		}
		if err != nil {
			yield(Pair{}, err)
		}
	}
}

// ErrSameName is part of the error of Moved.
var ErrSameName = errors.New("two keys would get the same name")

// Moved is a sorted stream of v3 keys in another directory, still sorted. It fails where two keys
// would get the same name, as /a and a do when the root is moved.
func Moved(nodes Nodes, from, to string) Nodes {
	if from == to {
		return nodes
	}
	// Each half keeps its order.
	half := func(slashed bool) Nodes {
		return Map(nodes, func(n *client.Node) (*client.Node, bool) {
			moved := *n
			moved.Key = Move(n.Key, from, to)
			return &moved, from != Root || strings.HasPrefix(n.Key, "/") == slashed
		})
	}
	others := Each[*client.Node](nil)
	if from == Root {
		others = half(false)
	}
	return func(yield func(*client.Node, error) bool) {
		last := ""
		for pair, err := range Merge(others, half(true)) {
			n := cmp.Or(pair.A, pair.B)
			if err == nil && (pair.A != nil && pair.B != nil || n.Key == last) {
				err = fmt.Errorf("%w: %s", ErrSameName, Printable(n.Key))
			}
			if !yield(n, err) || err != nil {
				return
			}
			last = n.Key
		}
	}
}

// Flatten is a sorted stream without its directories. A key gets the TTL of a directory above it
// if that ends first.
func Flatten(nodes Nodes) Nodes {
	return func(yield func(*client.Node, error) bool) {
		ttls := map[string]int64{}
		Map(nodes, func(n *client.Node) (*client.Node, bool) {
			if ttl := TTLOfCopy(n); n.Dir && ttl > 0 {
				ttls[n.Key] = ttl
			}
			for i := len(n.Key) - 1; len(ttls) > 0 && i > 0; i-- {
				if n.Key[i] != '/' {
					continue
				}
				if ttl := ttls[n.Key[:i]]; ttl > 0 && (TTLOfCopy(n) == 0 || ttl < n.TTL) {
					limited := *n
					limited.TTL, n = ttl, &limited
				}
			}
			return n, !n.Dir
		})(yield)
	}
}

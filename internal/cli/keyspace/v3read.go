package keyspace

import (
	"cmp"
	"context"
	"errors"
	"strings"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/metadata"

	"pando/client"
)

// Read implements Space.
func (v *V3) Read(ctx context.Context, dir string, o ReadOptions) (*Listing, error) {
	d := &directory{reader: reader{v: v, o: o, revision: v.at}, prefix: Prefix(dir)}
	if o.Shared != IgnoreSharedExpiry {
		var err error
		if d.shared, err = v.readV2TTLs(ctx, dir); err != nil {
			return nil, err
		}
	}
	if err := d.open(ctx, dir); err != nil {
		return nil, err
	}
	l := &Listing{
		Response: &client.Response{Action: "get", Node: d.self, Index: uint64(d.revision)},
		Self:     d.self, Count: d.keys, denied: d.denied,
	}
	if d.keys > 0 || dir == Root {
		l.Node = &client.Node{Key: dir, Dir: true}
	}
	if l.Node == nil {
		return nil, keyError(client.CodeKeyNotFound, dir, d.revision)
	}
	if d.self != nil {
		l.Count++
	}
	l.Below = func(yield func(Entry, error) bool) { finishStream(d.entries(ctx, yield), yield) }
	l.Sorted = func(yield func(*client.Node, error) bool) { finishStream(d.sorted(ctx, yield), yield) }
	if o.Shared == RefuseSharedExpiry && d.shared != nil { // before the caller has written anything
		if _, err := Count(l.Sorted); err != nil {
			return nil, err
		}
		d.shared = nil
	}
	return l, nil
}

func finishStream[T any](err error, yield func(T, error) bool) {
	if err != nil && !errors.Is(err, errStop) {
		yield(*new(T), err)
	}
}

// directory is a v3 directory that is being read.
type directory struct {
	reader
	prefix string
	self   *client.Node
	below  span
	keys   int // below
	denied []span
}

// open reads the key with the directory's name, and counts those below. It gets by with the right
// to read either.
func (d *directory) open(ctx context.Context, dir string) error {
	var err, selfErr error
	if !strings.HasSuffix(dir, "/") {
		if d.self, selfErr = d.optionalKey(ctx, dir); selfErr != nil && !denied(selfErr) {
			return selfErr
		}
	}
	if selfErr != nil {
		d.denied = []span{{from: dir}}
	}
	d.below = prefixSpan(d.prefix)
	if d.o.Last != "" {
		d.below.from = max(d.below.from, d.o.First)
		if end := d.o.Last + "\x00"; before(end, d.below.end) {
			d.below.end = end
		}
		if !before(d.below.from, d.below.end) {
			return selfErr
		}
	}
	count := d.count
	if d.o.Last == "" && (dir == Root || d.self != nil) {
		count = d.probe
	}
	d.keys, err = count(ctx, d.below)
	switch {
	case !denied(err), d.o.Last != "":
	case dir == Root:
		d.below = prefixSpan(Root)
		d.denied = []span{{noEnd, d.below.from}, {d.below.end, noEnd}}
		if d.keys, err = d.count(ctx, d.below); err == nil {
			d.v.warn("without keys that do not begin with /, which this user may not read")
		}
	case d.self != nil:
		d.denied = []span{d.below}
		d.v.warn("without the keys below " + Printable(dir) + ", which this user may not read")
		return nil
	}
	return err
}

// asProbe marks requests for which the user may lack the right, although the command will succeed.
// Pando does not warn of that refusal. Nor does it count a marked read as a use of the directory.
func asProbe(ctx context.Context) context.Context {
	return metadata.AppendToOutgoingContext(ctx, "pando-probe", "true")
}

// probe is count for a range that the command can do without, if the user may not read it.
func (r *reader) probe(ctx context.Context, s span) (int, error) {
	keys, err := r.count(asProbe(ctx), s)
	if errors.Is(err, rpctypes.ErrUserEmpty) { // the command will fail, and the server should log why
		return r.count(ctx, s)
	}
	return keys, err
}

// optionalKey reads a key that the command can do without. It returns nil if there is none.
func (r *reader) optionalKey(ctx context.Context, key string) (*client.Node, error) {
	keys, err := r.probe(ctx, span{from: key})
	if keys == 0 {
		return nil, err
	}
	return r.key(ctx, key)
}

func (d *directory) sorted(ctx context.Context, yield func(*client.Node, error) bool) error {
	if d.self != nil && !yield(d.self, nil) || d.keys == 0 {
		return nil
	}
	return d.scan(ctx, d.below, func(n *client.Node) (string, error) {
		err := d.addTTL(ctx, n)
		if err == nil && !yield(n, nil) {
			err = errStop
		}
		return "", err
	})
}

// entries makes up the directories between the keys. Without Recursive it skips what is in them.
func (d *directory) entries(ctx context.Context, yield func(Entry, error) bool) error {
	if d.keys == 0 {
		return nil
	}
	open := []string{d.prefix} // the prefixes of the directories that the last key was in
	var chain []string         // the listed keys that the last key began with
	return d.scan(ctx, d.below, func(n *client.Node) (string, error) {
		open, chain = prefixesOf(n.Key, open), prefixesOf(n.Key, chain)
		for {
			prefix := open[len(open)-1]
			name, isDir := cutName(n.Key, prefix)
			e := Entry{Node: n, Name: name, Depth: len(open)}
			if isDir {
				e.Node = &client.Node{Key: prefix + name, Dir: true}
				e.Twin = len(chain) > 0 && chain[len(chain)-1] == e.Key
			} else if err := d.addTTL(ctx, n); err != nil {
				return "", err
			}
			switch {
			case !yield(e, nil):
				return "", errStop
			case !isDir:
				chain = append(chain, n.Key)
				return "", nil
			case !d.o.Recursive:
				return prefixEnd(e.Key + "/"), nil
			}
			open = append(open, n.Key[:len(e.Key)+1])
		}
	})
}

// prefixesOf cuts a list of ever longer strings down to those that a key begins with.
func prefixesOf(key string, list []string) []string {
	for len(list) > 0 && !strings.HasPrefix(key, list[len(list)-1]) {
		list = list[:len(list)-1]
	}
	return list
}

// FirstKey returns the first key at or below dir that is in none of the directories to skip, or "".
// It asks one member, which needs no leader and does not count it as a use of the directory.
func (v *V3) FirstKey(ctx context.Context, dir string, skip []string) (string, error) {
	ctx = asProbe(ctx)
	r := reader{v: v, o: ReadOptions{Live: true}, stale: true}
	var failed error
	for _, s := range []span{{from: dir}, prefixSpan(Prefix(dir)), prefixSpan(WithSlash(dir))} {
		key, err := r.first(ctx, s, skip)
		if key != "" || err != nil && !denied(err) {
			return key, err
		}
		if failed = cmp.Or(failed, err); s.end != "" && err == nil {
			return "", nil // the last range is only for those who may not read all of the root
		}
	}
	return "", failed
}

func (r *reader) first(ctx context.Context, s span, skip []string) (string, error) {
	for {
		page, err := r.get(ctx, s, 1, true)
		if err != nil || len(page.Kvs) == 0 {
			return "", err
		}
		key, next := string(page.Kvs[0].Key), ""
		for _, dir := range skip {
			if key == dir {
				next = max(next, key+"\x00")
			} else if Within(key, dir) {
				next = max(next, prefixEnd(Prefix(dir)))
			}
		}
		if next == "" {
			return key, nil
		}
		if s.from = next; !before(next, s.end) {
			return "", nil
		}
	}
}

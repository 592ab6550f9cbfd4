package treecmd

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

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/v3file"
)

// exportFormats are the values of `export --format`.
//
//	json   the body of GET /v2/keys/DIR?recursive=true&sorted=true, which curl saves too
//	flat   [{"key":"/a/b","value":"1","ttl":30}, ...]
//	yaml   a: {b: "1"}, without TTLs
var exportFormats = []string{"json", "flat", "yaml"}

// Export prints a directory in a format that Import reads, or copies it to the v3 API.
func Export(f *flags.Set) session.Action {
	format := f.String("format", "json", "`Format`: json (what the API answers), flat (a list) or yaml (nested, without TTLs).")
	toV3 := f.String("to-etcd3", "", "`URL` of a cluster: write the keys to its v3 API, with leases for TTLs, and print none.")
	return func(ctx context.Context, s *session.Session, words []string) error {
		switch {
		case !slices.Contains(exportFormats, *format):
			return exit.Usage(fmt.Sprintf("Error:  --format is one of %s", strings.Join(exportFormats, ", ")))
		case s.Given["to-etcd3"] && s.V3:
			return session.NotWithV3("--to-etcd3", "it takes keys of the v2 API; mirror --v3 --once copies from v3 to v3")
		case s.Given["to-etcd3"] && s.Given["format"]:
			return exit.Usage("Error:  --to-etcd3 writes no file, so it has no --format")
		}
		at := session.Target{Key: s.DirArg(words), Whole: true, Both: s.Given["to-etcd3"]}
		return s.WithSpace(ctx, at, func(space keyspace.Space) error {
			o := everythingSpilled()
			o.TTLs, o.Shared = *format != "yaml", keyspace.AddSharedExpiry
			l, err := s.ReadDir(ctx, space, at.Key, o)
			switch {
			case err != nil:
				return err
			case s.Given["to-etcd3"]:
				return exportToV3(ctx, s, l, *toV3)
			case *format == "yaml":
				return exportYAML(s.Console, l)
			case *format == "flat" && s.V3:
				return v3file.WriteFlat(s.Out, l)
			case *format == "flat":
				return exportFlat(s.Console, l)
			case s.V3:
				return v3file.WriteJSON(s.Out, l, l.Sorted)
			}
			return exportJSON(s.Console, l)
		})
	}
}

// entriesOf has the node of a listing, and then what is below it.
func entriesOf(l *keyspace.Listing) iter.Seq2[keyspace.Entry, error] {
	return func(yield func(keyspace.Entry, error) bool) {
		if yield(keyspace.Entry{Node: l.Node, Full: l.Count > 1}, nil) {
			l.Below(yield)
		}
	}
}

func exportJSON(con *console.Console, l *keyspace.Listing) error {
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
			fmt.Fprint(con.Out, ends[len(ends)-1])
		}
	}
	before := fmt.Sprintf(`{"action":%q,"node":`, l.Action)
	for e, err := range entriesOf(l) {
		if err != nil {
			return err
		}
		w := v3file.NodeOf(e.Node)
		w.Key, w.Expiration = e.Key, e.Expiration // v2 sends the key even beside key64
		w.ModifiedIndex, w.CreatedIndex = e.ModifiedIndex, e.CreatedIndex
		if e.Full || e.Dir && e.Depth == 1 && nested == 0 { // or the file would look like a listing that is not recursive
			w.Nodes = []v3file.Node{}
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
		fmt.Fprint(con.Out, before, text)
		before = next
	}
	closeTo(0)
	_, err = fmt.Fprintln(con.Out, "}") // the writer keeps its first error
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
func exportFlat(con *console.Console, l *keyspace.Listing) error {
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
	to := json.NewEncoder(con.Out)
	to.SetEscapeHTML(false)
	separator := "["
	for entry, err := range entries {
		if err != nil {
			return err
		}
		if separator == "[" && common != top {
			entry.Level = new(strings.Count(strings.TrimPrefix(entry.Key, strings.TrimSuffix(top, "/")), "/"))
		}
		fmt.Fprint(con.Out, separator)
		if err := to.Encode(entry); err != nil { // with a line break behind it
			return err
		}
		separator = ","
	}
	fmt.Fprintln(con.Out, "]")
	return nil
}

func exportYAML(con *console.Console, l *keyspace.Listing) error {
	lost := "TTLs"
	if con.V3 {
		lost = "leases"
	} else if !l.Node.Dir {
		return errors.New("yaml is for directories: " + l.Node.Key + " is a key")
	}
	expiring, err := v3file.WriteYAML(con.Out, l, con.V3)
	if expiring > 0 {
		con.Warn(fmt.Sprintf("yaml has no place for %s: %d keys would be permanent after an import. "+
			"--format flat keeps them.", lost, expiring))
	}
	return err
}

// exportToV3 writes v2 keys to the v3 API at http://HOST:PORT/DIR. Without a DIR they keep their names.
func exportToV3(ctx context.Context, s *session.Session, l *keyspace.Listing, address string) error {
	c, to, err := s.Remote(address)
	if err != nil {
		return fmt.Errorf("--to-etcd3: %w", err)
	}
	space, err := s.V3Space(c)
	if err != nil {
		return err
	}
	defer space.Close()
	if err := space.PreferGateway(ctx); err != nil {
		return err
	}
	from := cmp.Or(l.Node.Key, keyspace.Root)
	to = cmp.Or(to, from)
	writes := keyspace.Map(keyspace.Flatten(l.Sorted), func(n *client.Node) (keyspace.Write, bool) {
		return keyspace.Write{Node: movedNode(s, n, from, to)}, true
	})
	total, err := keyspace.Count(writes)
	if err == nil {
		err = space.Write(ctx, writes, copyOptions(s.Console, s.Progress("exporting", total)))
	}
	if err == nil {
		err = s.ShowLine(console.WithKey(to, console.Object{"written": total}),
			fmt.Sprintf("%s: %d keys written to the v3 API", to, total))
	}
	return err
}

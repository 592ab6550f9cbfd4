package treecmd

import (
	"bufio"
	"bytes"
	"cmp"
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
	"pando/test/harness/seeds/property"
)

// awkward draws text from pieces that mean something in one of the formats.
var awkward = rapid.Map(rapid.SliceOfN(rapid.OneOf(rapid.String(), rapid.SampledFrom([]string{
	" ", "  ", "\t", "\n", "\n\n", "\r", "\r\n", "\x00", "\x1b", "\xff", "\xc3", "\u0085", "\u00a0", "\u2028", "\ufeff", "\ufffd",
	"a", "a", "é", "😀", "#", " #", ":", ": ", "=", "-", "- ", "? ", "---", "...", "|", ">", "&", "*", "!", "%", "~", "<<", "```",
	"'", `"`, `\`, `\ud800`, "[", "]", "{", "}", ",", "//", "/*", "null", "yes", "true", "1.10", "010", "2026-03-04",
	"a\nb", "a\n\n  b: c\n", "action", "get", "node", "key", "value", "dir", "nodes", "header", strings.Repeat("long words ", 20),
})), 0, 4), func(pieces []string) string { return strings.Join(pieces, "") })

var awkwardName = rapid.Map(awkward, func(text string) string { return strings.ReplaceAll(text, "/", "") }).
	Filter(func(name string) bool { return name != "" && name != "." && name != ".." })

func drawDirectory(t *rapid.T, key string, depth int) *client.Node {
	dir := &client.Node{Key: key, Dir: true}
	for _, name := range rapid.SliceOfNDistinct(awkwardName, 0, 3, rapid.ID).Draw(t, "names") {
		child := &client.Node{Key: key + "/" + name}
		if depth > 0 && rapid.Bool().Draw(t, "directory") {
			child = drawDirectory(t, child.Key, depth-1)
		} else {
			child.Value = awkward.Draw(t, "value")
		}
		child.TTL = rapid.SampledFrom([]int64{0, 0, 0, 600}).Draw(t, "ttl")
		dir.Nodes = append(dir.Nodes, child)
	}
	return dir
}

// essential leaves out the directories that come with what is in them, and sorts the rest.
func essential(items []item, withTTL bool) []item {
	full := parents(items)
	items = slices.Clone(items)
	for i := range items {
		if !withTTL {
			items[i].TTL = 0
		}
	}
	slices.SortFunc(items, func(a, b item) int { return strings.Compare(a.Key, b.Key) })
	return slices.DeleteFunc(items, func(i item) bool { return i.Dir && full[i.Key] && i.TTL == 0 })
}

// TestExportComesBack: in every format, import reads the same directory, names and values. A failure
// prints its seed.
func TestExportComesBack(t *testing.T) {
	property.Check(t, func(t *rapid.T) {
		top := ""
		for _, name := range rapid.SliceOfN(awkwardName, 0, 2).Draw(t, "top") {
			top += "/" + name
		}
		root := drawDirectory(t, top, 2)
		l := keyspace.ListingOf(&client.Response{Action: "get", Node: root})
		for format, write := range map[string]func(*console.Console, *keyspace.Listing) error{
			"json": exportJSON,
			"flat": exportFlat,
			"yaml": exportYAML,
		} {
			var file bytes.Buffer
			con := &console.Console{Out: bufio.NewWriter(&file), Err: io.Discard}
			if err := write(con, l); err != nil || con.Flush() != nil {
				t.Fatalf("%s: %v", format, err)
			}
			read, err := keyfile.Parse(file.Bytes())
			if err != nil {
				t.Fatalf("%s\nis refused: %v", &file, err)
			}
			if large := keyfile.ParseLarge(bytes.NewReader(file.Bytes())); len(root.Nodes) > 0 &&
				(large == nil || large.Dir != read.Dir || large.Count != len(read.Keys)) {
				t.Fatalf("%s\nis read in bounded memory as %v", &file, large)
			}
			var items []item
			for _, k := range read.Keys {
				items = append(items, item{Key: k.Name, Value: k.Value, Dir: k.Dir, TTL: k.TTL})
			}
			got, want := essential(items, true), essential(itemsOf(root), format != "yaml")
			if read.Dir != path.Join("/", top) || !slices.EqualFunc(got, want, func(a, b item) bool {
				return a.Key == b.Key && a.Value == b.Value && a.Dir == b.Dir && a.TTL == b.TTL
			}) {
				t.Fatalf("%s\nis read as %q: %#v\nwant %#v", &file, read.Dir, got, want)
			}
		}
	})
}

// item is what a file says about a key or a directory.
type item struct {
	Key, Value string
	Dir        bool
	TTL        int64
}

func itemsOf(root *client.Node) (all []item) {
	root.Walk(func(n *client.Node) { all = append(all, item{cmp.Or(n.Key, "/"), n.Value, n.Dir, n.TTL}) })
	return all
}

// parents are the directories that have something in them.
func parents(items []item) map[string]bool {
	full := map[string]bool{}
	for _, i := range items {
		keyspace.MarkAbove(full, i.Key)
	}
	return full
}

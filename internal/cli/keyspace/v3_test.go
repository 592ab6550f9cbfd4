package keyspace_test

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/v3file"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// cluster is a server without the gateway, and what the test has written to it.
type cluster struct {
	*keyspace.V3
	t     *testing.T
	keys  map[string]string
	pages int // how many ranges were asked for
}

func start(t *testing.T, args ...string) *cluster {
	t.Parallel()
	s := server.Start(t, server.Options{Args: append(args, "--enable-grpc-gateway=false")})
	c := &cluster{t: t, keys: map[string]string{}}
	var err error
	c.V3, err = keyspace.NewV3(client.Config{
		Endpoints: []string{s.Endpoint}, Timeout: server.Patience,
		Trace: func(_, call, _ string) { c.pages += strings.Count(call, "/Range") },
	}, func(text string) { t.Error(text) })
	c.check(err)
	t.Cleanup(func() { c.check(c.Close()) })
	return c
}

func (c *cluster) check(err error) {
	c.t.Helper()
	if err != nil {
		c.t.Fatal(err)
	}
}

func (c *cluster) put(keys map[string]string) {
	c.t.Helper()
	var writes []keyspace.Write
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		writes = append(writes, keyspace.Write{Node: &client.Node{Key: key, Value: keys[key]}})
	}
	c.check(c.Write(c.t.Context(), keyspace.Each(writes), keyspace.WriteOptions{}))
	maps.Copy(c.keys, keys)
}

func (c *cluster) read(dir string, recursive bool) *keyspace.Listing {
	c.t.Helper()
	l, err := c.Read(c.t.Context(), dir, keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: recursive}})
	c.check(err)
	return l
}

// expect compares a stream with what was written at and below a directory.
func (c *cluster) expect(what, dir string, nodes keyspace.Nodes) {
	c.t.Helper()
	want := slices.DeleteFunc(slices.Sorted(maps.Keys(c.keys)), func(key string) bool {
		return dir != "/" && key != dir && !strings.HasPrefix(key, strings.TrimSuffix(dir, "/")+"/")
	})
	got, err := keyspace.Collect(nodes)
	c.check(err)
	if len(got) != len(want) {
		c.t.Fatalf("%s of %q: %d keys, want %d", what, dir, len(got), len(want))
	}
	for i, n := range got {
		if n.Key != want[i] || n.Value != c.keys[n.Key] {
			c.t.Fatalf("%s of %q: %q = %.80q, want %q = %.80q", what, dir, n.Key, n.Value, want[i], c.keys[want[i]])
		}
	}
}

func numbered(format string, n int) map[string]string {
	keys := map[string]string{}
	for i := range n {
		keys[fmt.Sprintf(format, i%10, i)] = fmt.Sprint(i)
	}
	return keys
}

func awkwardKeys(t *testing.T) map[string]string {
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	parts := []string{
		"/", "/", "/", "/", "a", "a", "a", ".", "0", "\x00", "\xff", "\n", " ", "é", "\u2028", "\ufeff", "\x7f", "\u0085",
		"<<", "~", "no", "1.10", `"`, `\`, "#", ": ", "- ", "\t", "\r", "\U0001F600", "\ufffd", "\ufffe",
	}
	word := func(least int) (text string) {
		for range least + random.IntN(6) {
			text += parts[random.IntN(len(parts))]
		}
		return text
	}
	keys := map[string]string{
		"/": "", "//": "", "a": "self", "a/": "", "a//": "", "/a": "", "/a/a": "", "\xff/a": "", "\xff\xff": "",
		strings.Repeat("long", 500): "", strings.Repeat("a/", 200) + "deep": "", "a/" + strings.Repeat("\xfe", 900) + "/a": "",
	}
	for range 1000 {
		keys[word(1)] = word(0)
	}
	return keys
}

type format func(*bufio.Writer, *keyspace.Listing) error

var formats = map[string]format{
	"json": func(w *bufio.Writer, l *keyspace.Listing) error { return v3file.WriteJSON(w, l, l.Sorted) },
	"flat": v3file.WriteFlat,
	"yaml": func(w *bufio.Writer, l *keyspace.Listing) error { _, err := v3file.WriteYAML(w, l, true); return err },
}

// throughFile reads what was written of a listing, even if the writing failed.
func throughFile(l *keyspace.Listing, write format) (file *v3file.File, written, read error) {
	var text bytes.Buffer
	w := bufio.NewWriter(&text)
	written = errors.Join(write(w, l), w.Flush())
	file, read = v3file.Read(io.NewSectionReader(bytes.NewReader(text.Bytes()), 0, int64(text.Len())))
	return file, written, read
}

// TestFilesKeepEveryByte: whatever the keys, each format brings them back.
func TestFilesKeepEveryByte(t *testing.T) {
	need.Long(t)
	c := start(t)
	c.put(awkwardKeys(t))
	for _, dir := range []string{"/", "a", "a/", "a//", "/a", "//", "\xff", "\xff\xff"} {
		l := c.read(dir, true)
		c.expect("the listing", dir, l.Sorted)
		for name, write := range formats {
			file, written, read := throughFile(l, write)
			c.check(errors.Join(written, read))
			c.expect(name, dir, file.Nodes)
			if keyspace.Prefix(file.Dir) != keyspace.Prefix(dir) {
				t.Errorf("%s of %q says that it is of %q", name, dir, file.Dir)
			}
		}
	}
}

// TestPages: a listing stays at its revision, skips subtrees when it is of one level, and fails
// when its revision is compacted. A large directory is removed in steps.
func TestPages(t *testing.T) {
	need.Long(t)
	c := start(t)
	c.put(numbered("/big/%d/%05d", 20_000))
	c.put(map[string]string{"/big/z": "", "/big0": "", "zz": ""})
	l := c.read("/", true)
	changed, err := c.Set(t.Context(), "/big/z", "later", client.SetOptions{})
	c.check(err)
	c.expect("the listing", "/", l.Sorted)

	c.pages = 0
	top, err := keyspace.Collect(c.read("/big", false).Below)
	if c.check(err); len(top) != 11 || c.pages > 20 {
		t.Errorf("one level: %d entries in %d requests", len(top), c.pages)
	}

	compact := &pb.CompactionRequest{Revision: int64(changed.Index)}
	_, err = pb.NewKVClient(c).Compact(t.Context(), compact)
	c.check(err)
	if _, err := keyspace.Collect(l.Sorted); !errors.Is(err, keyspace.ErrCompacted) {
		t.Errorf("after a compaction: %v", err)
	}
	for name, write := range formats {
		if _, written, read := throughFile(l, write); written == nil || read == nil {
			t.Errorf("%s after a compaction: written with %v, read with %v", name, written, read)
		}
	}

	_, err = c.Delete(t.Context(), "/big", client.DeleteOptions{Recursive: true})
	c.check(err)
	c.keys = map[string]string{"/big0": "", "zz": ""}
	c.expect("what is left", "/", c.read("/", true).Sorted)
}

// TestLowLimits: batches shrink to what the server takes, and a key that it cannot take is named.
func TestLowLimits(t *testing.T) {
	c := start(t, "--max-txn-ops", "7", "--max-request-bytes", "20000")
	keys := numbered("/%d/%d", 100)
	for i := range 20 {
		keys[fmt.Sprint("/large/", i)] = strings.Repeat("v", 9000)
	}
	c.put(keys)
	c.expect("the listing", "/", c.read("/", true).Sorted)

	var blamed []string
	c.check(c.Write(t.Context(), keyspace.Each([]keyspace.Write{
		{Node: &client.Node{Key: "/new/1"}, Exist: client.Absent},
		{Node: &client.Node{Key: "/0/0"}, Exist: client.Absent},
		{Node: &client.Node{Key: "/1/1"}, Remove: true, PrevIndex: 1},
		{Node: &client.Node{Key: "/huge", Value: strings.Repeat("v", 30_000)}},
		{Node: &client.Node{Key: "/new/2"}, Exist: client.Absent},
	}), keyspace.WriteOptions{Done: func(w keyspace.Write, err error) error {
		if err == nil {
			return nil
		}
		blamed = append(blamed, w.Key)
		return nil
	}}))
	if !slices.Equal(blamed, []string{"/0/0", "/1/1", "/huge"}) {
		t.Errorf("refused: %q", blamed)
	}
	c.keys["/new/1"], c.keys["/new/2"] = "", ""
	c.expect("the listing", "/", c.read("/", true).Sorted)
}

// TestCopyOfAnExpiredKey: a key whose lease ends during a copy is left out, and the others arrive.
func TestCopyOfAnExpiredKey(t *testing.T) {
	c := start(t)
	c.check(c.Write(t.Context(), keyspace.Each([]keyspace.Write{
		{Node: &client.Node{Key: "expired", Lease: 7}}, {Node: &client.Node{Key: "kept"}},
	}), keyspace.WriteOptions{}))
	c.keys["kept"] = ""
	c.expect("the listing", "/", c.read("/", true).Sorted)
}

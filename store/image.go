package store

import (
	"encoding/json"
	"io"
	"strconv"
	"unicode/utf8"

	"pando/eventhistory"
	"pando/tree"
)

// Image is a published state in the form that etcd writes into its snapshots (docs/dev/spec/data-directory.md,
// section 5):
//
//	{"Root":{"Path":"/","CreatedIndex":0,"ModifiedIndex":0,"ExpireTime":"0001-01-01T00:00:00Z","Value":"","Children":{…}},
//	 "WatcherHub":{"EventHistory":{"Queue":{"Events":[…],"Size":6,"Front":0,"Back":6,"Capacity":1000},
//	  "StartIndex":1,"LastIndex":6}},
//	 "CurrentIndex":6,"Stats":{"getsSuccess":0,…},"CurrentVersion":2}
//
// JSON cannot hold bytes that are not UTF-8; etcd writes U+FFFD for each of them, and so does an Image. Where it has to,
// it adds what the bytes really are, in base64, as a field that etcd passes over: PandoName and PandoValue in a node,
// pandoKey and pandoValue in the node of an event.
//
// PandoShares at the end lists View.Shares, if there are any. PandoPendingShare is View.Pending.
//
// PandoChanged in a node is tree.Node.Changed, where that differs from ModifiedIndex. PandoChangesFrom at the end is the
// first index that those fields cover. etcd and releases before 1.15.0 drop both when they write a snapshot.
//
// An Image holds on to the state and not to the store. Any goroutine may use it, as often and as long as it likes.
// Only Bump and DropEventsBefore change it.
type Image struct {
	root     *tree.Node
	index    uint64
	events   []*eventhistory.Event
	weight   int64 // the memory of events
	replaced int64 // View.Replaced
	capacity int
	stats    Stats
	version  uint64
	shares   []string
	pending  *PendingShare

	changesFrom uint64 // Store.changesFrom
}

const (
	// storeVersion is the CurrentVersion of etcd's snapshots.
	storeVersion = 2
	// storeVersionV3 is that of a state with View.V3. Pandos that know no v3 refuse it; etcd passes over it.
	storeVersionV3 = 3
	// storeVersionPending is the variant of it with View.Pending. Pando 1.0 refuses it.
	storeVersionPending = 31
)

func knownVersion(v uint64) bool {
	return v == storeVersion || v == storeVersionV3 || v == storeVersionPending
}

// Image returns the published state. Any goroutine may call it. The counters are those of this moment: only the apply
// goroutine, between two batches, gets the ones that belong to the state.
func (s *Store) Image() *Image { return s.ImageOf(s.View()) }

// ImageOf is Image for a state that was published a moment ago.
func (s *Store) ImageOf(v *View) *Image {
	i := &Image{root: v.Root(), index: v.Index, capacity: s.hub.Capacity(), shares: v.Shares, stats: s.stats.load(), version: storeVersion}
	i.replaced, i.changesFrom = v.replaced, v.changesFrom
	if v.V3 {
		i.version = storeVersionV3
	}
	if v.Pending != nil {
		i.version, i.pending = storeVersionPending, v.Pending
	}
	for _, e := range s.hub.Events() {
		if e.Index() <= v.Index { // more may have been published since
			i.events = append(i.events, e)
			i.weight += e.Memory()
		}
	}
	return i
}

// Bump makes the image that of a state n indexes later, with an empty history: whoever waits for an index before that is told
// to read again. That includes quiet watches, because their clients may have seen changes that the image lacks. The indexes of
// the nodes stay.
func (i *Image) Bump(n uint64) {
	i.index += n
	i.events, i.weight = nil, 0
	i.changesFrom = i.index + 1
}

// DropEventsBefore shortens the image's history, and returns the memory of the remaining events.
func (i *Image) DropEventsBefore(index uint64) (left int64) {
	for len(i.events) > 0 && i.events[0].Index() < index {
		i.weight -= i.events[0].Memory()
		i.events[0] = nil
		i.events = i.events[1:]
	}
	return i.weight
}

// Pinned is about how many bytes of the image's tree a later state no longer has. A key that is
// overwritten again and again pins only its first value, so the size of the tree is a bound.
func (i *Image) Pinned(now *View) int64 { return min(now.replaced-i.replaced, subtreeBytes(i.root)) }

// WriteTo writes the image as JSON, the same bytes each time. Its memory does not grow with the store.
func (i *Image) WriteTo(to io.Writer) (int64, error) {
	w := &imageWriter{to: to, buf: make([]byte, 0, imageBuffer+imagePiece)}
	w.raw(`{"Root":`)
	w.node(i.root)
	w.history(i)
	w.raw(`,"CurrentIndex":`)
	w.number(i.index)
	w.field("Stats", i.stats)
	w.raw(`,"CurrentVersion":`)
	w.number(i.version)
	if len(i.shares) > 0 {
		w.field("PandoShares", i.shares)
	}
	w.pendingShare(i.pending)
	w.field("PandoChangesFrom", i.changesFrom)
	w.raw(`}`)
	w.flush()
	return w.written, w.err
}

// imageBuffer is when the buffer is written out, imagePiece what may be put into it at a time.
const (
	imageBuffer = 32 << 10
	imagePiece  = 4 << 10
)

// imageWriter writes JSON through a buffer. After the first error of the writer below it writes nothing more.
type imageWriter struct {
	to      io.Writer
	buf     []byte
	path    []string // the names on the way to the node at hand; empty for the root
	written int64
	err     error
}

// node writes a node with everything below it. The path of its parent is in w.path.
func (w *imageWriter) node(n *tree.Node) {
	if w.err != nil {
		return
	}
	above := len(w.path)
	w.raw(`{"Path":"`)
	if above == 0 && n.Name() == "" {
		w.raw(`/`)
	} else {
		w.path = append(w.path, n.Name())
	}
	for _, name := range w.path {
		w.raw(`/`)
		w.text(name)
		w.flushFull()
	}
	w.raw(`","CreatedIndex":`)
	w.number(n.Created())
	w.raw(`,"ModifiedIndex":`)
	w.number(n.Modified())
	w.raw(`,"ExpireTime":`)
	w.time(n.Expiration())
	w.raw(`,"Value":"`)
	w.text(n.Value())
	w.raw(`","Children":`)
	w.children(n)
	if n.Changed() != n.Modified() {
		w.raw(`,"PandoChanged":`)
		w.number(n.Changed())
	}
	w.exact(`,"PandoName":`, n.Name())
	w.exact(`,"PandoValue":`, n.Value())
	w.raw(`}`)
	w.path = w.path[:above]
	w.flushFull()
}

// children writes those of a directory, and null for a file: that is how etcd tells them apart.
func (w *imageWriter) children(n *tree.Node) {
	if !n.Dir() {
		w.raw(`null`)
		return
	}
	open := `{"`
	for child := range n.Children() {
		w.raw(open)
		w.text(child.Name())
		w.raw(`":`)
		w.node(child)
		if w.err != nil {
			return
		}
		open = `,"`
	}
	if open == `{"` {
		w.raw(`{`)
	}
	w.raw(`}`)
}

// exact writes a field with the bytes of s if they are not UTF-8.
func (w *imageWriter) exact(field, s string) {
	if !utf8.ValidString(s) {
		w.raw(field)
		w.base64(s)
	}
}

func (w *imageWriter) number(n uint64) { w.buf = strconv.AppendUint(w.buf, n, 10) }

// field writes a further field with a small value.
func (w *imageWriter) field(name string, value any) {
	text, _ := json.Marshal(value) // strings and integers cannot fail
	w.raw(`,"` + name + `":` + string(text))
}

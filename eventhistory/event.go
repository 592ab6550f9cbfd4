package eventhistory

import (
	"strings"
	"sync/atomic"
	"unsafe"
	"weak"
)

// Event is one state change of the tree, as watchers are told of it. It is shared by everybody who reads it and never
// changes once it has been published; it may share a value with the tree, but holds no directory.
type Event struct {
	// Action is create, set, update, delete, compareAndSwap, compareAndDelete or expire.
	Action string
	// Node is the node after the change.
	Node Node
	// PrevNode is the node before the change; nil where the keys API shows none.
	PrevNode *Node
	// Refresh marks a change of TTL that no watcher is told of (docs/dev/spec/keys.md, section 14).
	Refresh bool

	encoded atomic.Pointer[encoding]
}

// encoding refers to bytes without keeping them from the garbage collector.
type encoding struct {
	first weak.Pointer[byte]
	size  int
}

// Node is a node of the tree as an event shows it.
type Node struct {
	// Key is the whole path inside the store, prefix included: "/1/foo".
	Key string
	// Value is nil where the event carries none: for directories, and in the node of a removal.
	Value *string
	Dir   bool
	// Expiration is in nanoseconds since 1970; 0 means none.
	Expiration int64
	// TTL is in seconds, as it was when the event happened; 0 means that none is shown.
	TTL                         int64
	ModifiedIndex, CreatedIndex uint64
}

// Index is the etcd index of the change.
func (e *Event) Index() uint64 { return e.Node.ModifiedIndex }

// Size is how many bytes of keys and values the event carries.
func (e *Event) Size() int {
	size := e.Node.size()
	if e.PrevNode != nil {
		size += e.PrevNode.size()
	}
	return size
}

func (n *Node) size() int {
	if n.Value == nil {
		return len(n.Key)
	}
	return len(n.Key) + len(*n.Value)
}

// eventMemory is what an event takes beside its texts: itself with both nodes, and the header of the
// file that it has replaced.
const eventMemory = 240

// Memory is how many bytes the history is charged for the event. Values count in full, also while
// the tree or another event shares them.
func (e *Event) Memory() int64 {
	key := e.Node.Key
	size := eventMemory + len(key)
	if e.losesValues() {
		return int64(size)
	}
	name := len(key) - strings.LastIndexByte(key, '/') // a file has its name and value in one piece
	if e.Node.Value != nil {
		size += name + len(*e.Node.Value)
	}
	if e.PrevNode != nil && e.PrevNode.Value != nil {
		size += name + len(*e.PrevNode.Value)
	}
	return int64(size)
}

// shortValue is the length up to which a refresh stays as it is. A second event would take more.
const shortValue = 64

// losesValues reports whether the history leaves out the values: no watcher gets a refresh.
func (e *Event) losesValues() bool {
	return e.Refresh && e.PrevNode != nil && e.PrevNode.Value != nil && len(*e.PrevNode.Value) > shortValue
}

// forHistory returns the event as the history keeps it.
func (e *Event) forHistory() *Event {
	if !e.losesValues() {
		return e
	}
	bare := &Event{Action: e.Action, Node: e.Node, Refresh: true}
	bare.Node.Value = nil
	return bare
}

// Encoded returns the event as encode writes it: ten thousand watchers of one key share one encoding.
// It can be six times as large as the event, so the garbage collector may take it once nobody uses it.
// Every caller has to pass the same encode; two who ask at the same moment may both run it.
// The bytes are not to be changed.
func (e *Event) Encoded(encode func(*Event) []byte) []byte {
	var own []byte
	for {
		known := e.encoded.Load()
		if known != nil {
			if first := known.first.Value(); first != nil {
				return unsafe.Slice(first, known.size)
			}
		}
		if own == nil {
			own = encode(e)
		}
		if len(own) == 0 || e.encoded.CompareAndSwap(known, &encoding{weak.Make(&own[0]), len(own)}) {
			return own
		}
	}
}

// removesDirectory says whether the event may have taken nodes below its key with it. compareAndDelete takes files only.
func (e *Event) removesDirectory() bool {
	return (e.Action == "delete" || e.Action == "expire") && e.PrevNode != nil && e.PrevNode.Dir
}

package keyspace

import (
	"context"
	"errors"
	"iter"
	"slices"

	"pando/client"
)

// Space is the keys of one cluster in one API.
type Space interface {
	// Flat reports whether directories are mere prefixes, which are never written or removed.
	Flat() bool
	// ClusterID is what the cluster calls itself.
	ClusterID(ctx context.Context) (string, error)

	// Get reads one key. Its node is a directory if there are only keys below it.
	Get(ctx context.Context, key string, o client.GetOptions) (*client.Response, error)
	Set(ctx context.Context, key, value string, o client.SetOptions) (*client.Response, error)
	Delete(ctx context.Context, key string, o client.DeleteOptions) (*client.Response, error)

	// Read lists a directory. ctx also governs the streams of the listing.
	Read(ctx context.Context, dir string, o ReadOptions) (*Listing, error)
	// AskOtherAPI does for one key, which Get or Follow has returned, what ReadOptions.Shared does.
	AskOtherAPI(ctx context.Context, n *client.Node, choice SharedExpiry) error
	// Write carries out writes, and stops at the first failure.
	Write(ctx context.Context, writes iter.Seq2[Write, error], o WriteOptions) error
	// Atomically carries out writes of Replacing in one transaction: all, or none. Of the options only
	// Foreign counts. The error may be ErrTooLarge or client.ErrNoTxn.
	Atomically(ctx context.Context, writes []Write, o WriteOptions) error
	// Follow calls tell for each event, until ctx ends, tell fails or the server refuses.
	Follow(ctx context.Context, key string, o FollowOptions, tell func(*client.Response) error) error
}

// Nodes is a stream that ends at its first error. It can be read more than once.
type Nodes = iter.Seq2[*client.Node, error]

// ReadOptions say what a listing has.
type ReadOptions struct {
	client.GetOptions
	NoValues bool // the values are not needed
	TTLs     bool // the TTLs are needed, which costs a request for each lease
	// Live allows each page to be of a later state, so that no compaction can end the listing.
	Live bool
	// Spill has v2 keep a long listing in a temporary file. No node has Nodes then.
	Spill bool
	// First and Last, if Last is set, allow a listing to leave out the keys that are not between them.
	First, Last string
	Shared      SharedExpiry
}

// Listing is a directory at one index. A v3 listing reads its pages as its streams are consumed.
type Listing struct {
	// Response has the directory, or the key if nothing is below it. Only v2 fills in Node.Nodes.
	*client.Response
	Self  *client.Node // the key with the name of the directory, or nil
	Count int          // how many nodes Sorted has
	// Below has what is in the directory, each directory before its contents.
	Below iter.Seq2[Entry, error]
	// Sorted has everything that is stored at and below the name, in the byte order of the keys.
	Sorted Nodes
	// NoHidden says that hidden names were asked for, and that the user may not list them.
	NoHidden bool

	denied []span // the v3 keys that are left out, because the user may not read them
}

// Denied reports whether a v3 key may exist although the listing lacks it.
func (l *Listing) Denied(key string) bool {
	return slices.ContainsFunc(l.denied, func(s span) bool {
		return key == s.from || (key > s.from && before(key, s.end))
	})
}

// Entry is a node with its place in a listing.
type Entry struct {
	*client.Node
	Name  string // within its directory
	Depth int    // 1 for what is directly in the listed directory
	Twin  bool   // a directory whose name was listed as a key before
	Full  bool   // a directory of v2 that has something in it
}

// Write sets or removes one node, if its conditions hold.
type Write struct {
	*client.Node
	Remove    bool         // a key that is gone already is no failure, except with Claim
	Claim     bool         // only one of several clients may succeed in removing the key
	Exist     client.Exist // Whatever or Absent
	PrevIndex uint64       // 0: any
	Check     bool         // only for Atomically: the conditions have to hold, and nothing is written
}

// Replacing returns the write that makes one node into another, unless it has changed meanwhile.
// One of them may be nil.
func Replacing(was, becomes *client.Node) Write {
	switch {
	case was == nil:
		return Write{Node: becomes, Exist: client.Absent}
	case becomes != nil:
		return Write{Node: becomes, PrevIndex: was.ModifiedIndex}
	case was.Dir:
		return Write{Node: was, Remove: true}
	}
	return Write{Node: was, Remove: true, PrevIndex: was.ModifiedIndex}
}

// WriteOptions say how writes are carried out.
type WriteOptions struct {
	// Foreign says that the nodes come from a file or another cluster. Their TTLs get new leases.
	// Otherwise a node keeps its lease.
	Foreign bool
	// OneByOne has v2 finish each write before it reads the next one from the stream.
	OneByOne bool
	// Leases, if set, chooses the leases of v3's keys, whatever Foreign says.
	Leases Leaser
	// Done, if any, gets the outcome of each write, in the caller's goroutine. It returns nil after a
	// success. If it does so after a failure, the other writes go on.
	Done func(Write, error) error
}

// Finish reports the outcome of one write.
func (o WriteOptions) Finish(w Write, err error) error {
	if w.Remove && !w.Claim && client.IsCode(err, client.CodeKeyNotFound) {
		err = nil
	}
	if o.Done != nil {
		return o.Done(w, err)
	}
	return err
}

// FollowOptions say what is followed. With Known, a space does not catch up after a gap in the
// history: it returns ErrGap, and the caller reads again.
type FollowOptions struct {
	client.FollowOptions
	Strict bool // a gap in the history is an error with client.CodeCleared
	TTLs   bool // as in ReadOptions
	// Complete, if any, is called whenever the events that were told end with a whole v3 revision.
	Complete func() error
}

// IsMissing reports whether a read has found no key. If one of the directories above has become a
// key, v2 says "Not a directory" instead of "Key not found".
func IsMissing(err error) bool {
	return client.IsCode(err, client.CodeKeyNotFound) || client.IsCode(err, client.CodeNotDir)
}

// IsWrongKind reports whether a write has met a directory in place of a key, or the reverse.
func IsWrongKind(err error) bool {
	return client.IsCode(err, client.CodeNotFile) || client.IsCode(err, client.CodeNotDir)
}

// ErrGap is part of the error after which a mirror has to compare both sides again.
var ErrGap = errors.New("changes were missed")

// IsRemoval reports whether an event says that its node is gone.
func IsRemoval(event *client.Response) bool {
	return event.Action == "delete" || event.Action == "expire" || event.Action == "compareAndDelete"
}

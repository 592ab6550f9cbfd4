package keyspace

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path"
	"sync/atomic"
	"time"

	"pando/client"
	"pando/internal/network/endpoint"
	"pando/internal/wait"
)

// V2 is the keys of the v2 API.
type V2 struct {
	*client.Client
	Warn func(text string) // is told what a read or a watch leaves out
	At   client.At         // the moment that is read

	toldOfShares atomic.Bool // the route that shareState asks has responded at least once
}

// Flat implements Space, as the other exported methods do.
func (*V2) Flat() bool { return false }

// Get implements Space.
func (v *V2) Get(ctx context.Context, key string, o client.GetOptions) (*client.Response, error) {
	if v.At == (client.At{}) {
		return v.Client.Get(ctx, key, o)
	}
	r, _, err := v.GetAt(ctx, key, v.At, o)
	return r, err
}

// Read implements Space. Hidden names are for the role root alone: others get what they may read,
// and a warning.
func (v *V2) Read(ctx context.Context, dir string, o ReadOptions) (*Listing, error) {
	if o.Shared == IgnoreSharedExpiry {
		l, _, err := v.list(ctx, dir, o, false)
		return l, err
	}
	now, unknown := v.shareState(ctx, dir)
	if unknown != nil && !errors.Is(unknown, errSharingUnknown) {
		return nil, unknown
	}
	if now.Shared {
		return v.readShared(ctx, dir, o)
	}
	l, _, err := v.list(ctx, dir, o, false)
	mayBeEtcd := !v.toldOfShares.Load() // or a gateway has said 404
	switch {
	case err != nil: // it names the real cause
	case unknown != nil:
		v.Warn(unknown.Error())
	case mayBeEtcd && o.Hidden && l.Node.Dir:
		v.Warn("if the server is etcd, this lacks the names that begin with _, which etcd cannot list. " +
			"To get them, use `pando restore DIR` with a copy of etcd's data directory")
	}
	return l, err
}

// list reads a directory. It returns a Past if one is asked for, or if v reads an earlier moment.
func (v *V2) list(ctx context.Context, dir string, o ReadOptions, withPast bool) (*Listing, *client.Past, error) {
	answer := &spilledAnswer{past: withPast || v.At != client.At{}}
	if o.Spill {
		ctx = endpoint.WithDecoder(ctx, answer.decode)
	}
	var r *client.Response
	var past *client.Past
	noHidden, err := ReadPermitted(dir, o.GetOptions, func(dir string, o client.GetOptions) (err error) {
		if answer.past {
			r, past, err = v.GetAt(ctx, dir, v.At, o)
		} else {
			r, err = v.Client.Get(ctx, dir, o)
		}
		return err
	})
	if err != nil {
		return nil, past, err
	}
	if noHidden && r.Node.Dir {
		v.Warn("without names that begin with _, which only the role root can list")
	}
	l := ListingOf(r)
	if o.Spill {
		answer.complete(l)
	}
	l.NoHidden = noHidden
	return l, past, nil
}

// ReadPermitted makes a read of everything in a directory, and repeats it without hidden names if it
// is refused. It adds a final slash, because the pattern /app/* covers /app/ but not /app. Other reads
// are made as they are.
func ReadPermitted(dir string, o client.GetOptions,
	read func(dir string, o client.GetOptions) error) (noHidden bool, err error) {
	if !o.Hidden {
		return false, read(dir, o)
	}
	err = read(WithSlash(dir), o)
	if !client.IsCode(err, client.CodeUnauthorized) {
		return false, err
	}
	o.Hidden = false
	return true, read(WithSlash(dir), o)
}

// TTLOfCopy is the TTL that a copy of a node gets. A key of the v2 API that is overdue shows none
// or a negative one, yet its copy must expire too.
func TTLOfCopy(n *client.Node) int64 {
	if n.Expiration != nil {
		return max(n.TTL, 1)
	}
	return n.TTL
}

// Expires reports whether a node has a TTL or a lease.
func Expires(n *client.Node) bool { return TTLOfCopy(n) > 0 || n.Lease != 0 }

// ListingOf is the listing of an answer of the v2 API.
func ListingOf(r *client.Response) *Listing {
	var all []*client.Node
	r.Node.Walk(func(n *client.Node) { all = append(all, n) })
	if r.Node.Key == "" { // the root has no name in an answer
		all[0] = &client.Node{Key: Root, Dir: true}
	}
	l := &Listing{Response: r, Count: len(all), Sorted: Each(Sort(all))}
	l.Below = func(yield func(Entry, error) bool) { walk(r.Node, 1, yield) }
	if !r.Node.Dir {
		l.Self = r.Node
	}
	return l
}

func walk(dir *client.Node, depth int, yield func(Entry, error) bool) bool {
	for _, n := range dir.Nodes {
		if !yield(Entry{Node: n, Name: path.Base(n.Key), Depth: depth, Full: len(n.Nodes) > 0}, nil) ||
			!walk(n, depth+1, yield) {
			return false
		}
	}
	return true
}

const pauseAfterCut = 100 * time.Millisecond

// wasCut reports whether an answer had begun, and then broke off or fell silent, as behind a balancer.
func wasCut(err error) bool {
	return !errors.As(err, new(*client.UnavailableError)) &&
		(errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) ||
			errors.Is(err, os.ErrDeadlineExceeded) || errors.As(err, new(*net.OpError)))
}

// Follow implements Space. With Strict it ends when no server answers, as etcd's client does.
func (v *V2) Follow(ctx context.Context, key string, o FollowOptions, tell func(*client.Response) error) error {
	if o.Known != nil {
		return v.followUntilGap(ctx, key, o.FollowOptions, tell)
	}
	if !o.Strict {
		o.Skipped = func(why string) { v.Warn(why + "; reading the keys again") }
		return v.Client.Follow(ctx, key, o.FollowOptions, tell)
	}
	watcher := v.Watch(key, client.WatchOptions{Recursive: o.Recursive, After: o.After})
	for {
		r, err := watcher.Next(ctx)
		if wasCut(err) && wait.Sleep(ctx, pauseAfterCut) {
			continue
		}
		if err == nil {
			err = tell(r)
		}
		if err != nil {
			return err
		}
	}
}

// followUntilGap returns ErrGap where package client would make up the missed events.
func (v *V2) followUntilGap(ctx context.Context, key string, o client.FollowOptions,
	tell func(*client.Response) error) error {
	ctx, stop := context.WithCancelCause(ctx)
	defer stop(nil)
	o.Skipped = func(why string) { stop(fmt.Errorf("%w: %s", ErrGap, why)) }
	// The pattern /app/* covers a watch of /app/, but not of /app.
	return v.Client.Follow(ctx, WithSlash(key), o, func(event *client.Response) error {
		if ctx.Err() != nil {
			return context.Cause(ctx)
		}
		return tell(event)
	})
}

package ctl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path"
	"slices"
	"strconv"
	"sync"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/output"
	"pando/internal/cli/v3conn"
	"pando/internal/host/wait"
)

// The exit statuses of `lock` and `elect` beside those of the command.
const (
	statusNotInTime = 124
	statusNoServer  = 125
	statusCannotRun = 126
)

const (
	// locksDir is where python-etcd has its locks: both exclude each other.
	locksDir = "/_locks"
	leaseTTL = duration(10 * time.Second)
)

func lock(f *flags) action {
	ttl, patience := leaseTTL, duration(0)
	f.Var(&ttl, "ttl", "`Seconds` after which the lock of a process that has died is free.")
	f.Var(&patience, "timeout", "`Seconds` to wait for the lock, then exit 124. 0: as long as it takes.")
	holders := f.Int("n", 1, "`Number` that may hold it at the same time.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) == 0 || *holders < 1 || time.Duration(ttl) < time.Second {
			return usage("Error:  the name of a lock is required, a ttl of at least 1, and -n of at least 1")
		}
		s.timeout = min(s.timeout, time.Duration(ttl)/3)
		c, err := s.connect(ctx)
		if err != nil {
			return unreachable(err)
		}
		waiting, cancel := ctx, context.CancelFunc(func() {})
		if patience > 0 {
			waiting, cancel = context.WithTimeoutCause(ctx, time.Duration(patience), errNotInTime)
		}
		defer cancel()
		q := place{client: c, dir: path.Join(locksDir, words[0]), ttl: time.Duration(ttl), holders: *holders}
		l, err := q.wait(waiting)
		switch {
		case errors.Is(err, errNotInTime):
			return &failure{status: statusNotInTime, text: errorText(err)}
		case err != nil:
			return unreachable(err)
		}
		if len(words) == 1 {
			err := s.showLine(withKey(q.key, output.Object{"index": q.index}), q.key)
			if err := cmp.Or(err, s.flush()); err != nil {
				return err
			}
		}
		return exitOf(l.hold(ctx, words[1:], []string{"PANDO_LOCK_INDEX=" + strconv.FormatUint(q.index, 10)}))
	}
}

var errNotInTime = errors.New("the lock was not free in time")

func unreachable(err error) error {
	var known *failure
	if v3conn.Unavailable(err) || errors.As(err, &known) && known.status == statusUnreachable {
		return failWith(statusNoServer, err)
	}
	return err
}

// place is one in the queue for a lock: a key in a directory in which keys are made in order. Those with the
// lowest names hold the lock.
type place struct {
	client  *client.Client
	dir     string
	ttl     time.Duration
	holders int

	key   string
	index uint64 // grows from holder to holder: what a lock protects can refuse lower ones
}

// wait takes a place and waits until it is one of the first. The place is refreshed all the time, and given up
// if that fails.
func (p *place) wait(ctx context.Context) (*lease, error) {
	began := time.Now()
	name, _ := os.Hostname() // for people who look at the queue
	writing, cancel := lingering(ctx)
	defer cancel()
	r, err := p.client.CreateInOrder(writing, p.dir, fmt.Sprintf("%s-%d", name, os.Getpid()), p.ttl)
	if err != nil {
		return nil, err
	}
	p.key, p.index = r.Node.Key, r.Node.CreatedIndex
	l := &lease{ttl: p.ttl, leasedKey: p}
	l.refreshed(began)
	waiting, stop := context.WithCancelCause(ctx)
	var keeper sync.WaitGroup
	keeper.Go(func() { stop(l.keep(waiting)) })
	err = p.advance(waiting)
	stop(nil)
	keeper.Wait()
	if err != nil {
		_ = l.end()
		return nil, err
	}
	return l, nil
}

func (p *place) refresh(ctx context.Context) error {
	_, err := p.client.Set(ctx, p.key, "", client.SetOptions{TTL: p.ttl, Refresh: true, Exist: client.Present})
	return err
}

func (p *place) release(ctx context.Context) error {
	_, err := p.client.Delete(ctx, p.key, client.DeleteOptions{})
	return err
}

// advance returns when few enough are in front.
func (p *place) advance(ctx context.Context) error {
	for {
		r, err := p.client.Get(ctx, p.dir, client.GetOptions{Sorted: true, Quorum: true})
		if err != nil {
			if again := pauseAfter(ctx, err); again != nil {
				return again
			}
			continue
		}
		slices.SortFunc(r.Node.Nodes, func(a, b *client.Node) int { return cmp.Compare(a.CreatedIndex, b.CreatedIndex) })
		at := slices.IndexFunc(r.Node.Nodes, func(n *client.Node) bool { return n.Key == p.key })
		if at < 0 {
			return errLost
		}
		if at < p.holders {
			return nil
		}
		// With one holder each client watches only the key in front of its own, so that none is woken in vain.
		key, all := r.Node.Nodes[at-1].Key, false
		if p.holders > 1 {
			key, all = p.dir, true
		}
		if err := awaitRemoval(ctx, p.client, key, all, r.Index); err != nil {
			return err
		}
	}
}

// awaitRemoval waits until a key is gone, or one of a directory. It may return early.
func awaitRemoval(ctx context.Context, c *client.Client, key string, recursive bool, after uint64) error {
	w := c.Watch(key, client.WatchOptions{Recursive: recursive, After: after})
	for {
		event, err := w.Next(ctx)
		if err != nil {
			return pauseAfter(ctx, err)
		}
		if keyspace.IsRemoval(event) {
			return nil
		}
	}
}

// pauseAfter waits a moment after a failure that may pass. An error means that trying again is of no use.
func pauseAfter(ctx context.Context, err error) error {
	if refused, ok := errors.AsType[*client.Error](err); ok && refused.Status < 500 && refused.Code != client.CodeCleared {
		return err
	}
	wait.Sleep(ctx, 200*time.Millisecond)
	return context.Cause(ctx)
}

package client

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"os"
	"slices"
	"sync"
	"time"

	"pando/internal/network/endpoint"
)

// locksDir is also where python-etcd has its locks.
const locksDir = "/_locks"

// LockOptions configure a lock. The zero value is an exclusive lock.
type LockOptions struct {
	TTL     time.Duration // after which the lock of a dead process is free; 0: 10 s; at least 1 s
	Holders int           // how many callers may hold the lock at the same time; 0: one
}

// Lock waits for the lock with that name. Callers get the lock in the order of their calls. ctx
// limits only the wait: the lock is then held until Unlock.
//
// The lock is a queue of keys in the directory /_locks/NAME, which `pando lock` and python-etcd's
// Lock use too. The caller needs the right to read and write that directory and its keys.
//
// Lock fails if no endpoint lets the caller join the queue. Once in the queue, the caller waits through
// any outage, and joins again at the end if its place has expired. If the deadline of ctx passes before
// the caller has seen a rival, the lock may be free, so the error is also an *UnavailableError.
func (c *Client) Lock(ctx context.Context, name string, o LockOptions) (*Lock, error) {
	host, _ := os.Hostname() // only for people who look at the queue
	w := &waiter{
		client: c, dir: endpoint.KeyName(locksDir + "/" + name), ttl: lockTTL(o.TTL), holders: max(o.Holders, 1),
		value: fmt.Sprintf("%s-%d-%s", host, os.Getpid(), rand.Text()),
	}
	l, err := w.take(ctx)
	if IsCode(err, CodeUnauthorized) {
		return nil, fmt.Errorf("%w: the lock needs the right to read and write %s and the keys below it", err, w.dir)
	}
	return l, explainTimeout(ctx, err, w.sawRival)
}

// waiter is one call of Lock.
type waiter struct {
	client  *Client
	dir     string
	value   string // identifies this waiter's keys
	ttl     time.Duration
	holders int

	sawRival bool // the last listing of the queue had no room for this waiter
}

func (w *waiter) take(ctx context.Context) (*Lock, error) {
	joined := false
	for attempt := 1; ; attempt++ {
		l, err := w.join(ctx)
		if err == nil {
			joined = true
			l, err = l.acquire(ctx, w.awaitTurn)
		}
		triedAll := errors.As(err, new(*UnavailableError)) || attempt >= w.client.oneRound()
		if err == nil || (triedAll && !joined) {
			return l, err
		}
		if err := pauseAfter(ctx, err); err != nil {
			return nil, err
		}
	}
}

// join adds a key to the end of the queue.
func (w *waiter) join(ctx context.Context) (*Lock, error) {
	writing, cancel := w.client.lingering(ctx, w.ttl)
	defer cancel()
	sent := time.Now()
	r, err := w.client.CreateInOrder(writing, w.dir, w.value, w.ttl)
	if err != nil {
		return nil, err
	}
	return w.client.newLock(lockKey{name: r.Node.Key, value: w.value, ttl: w.ttl, queued: true}, r, sent), nil
}

// awaitTurn returns when few enough keys are in front. The keys count in the order of their names,
// because python-etcd gives its key new indexes with each renewal.
func (w *waiter) awaitTurn(ctx context.Context, l *Lock) error {
	for {
		r, err := w.readQueue(ctx, l.Key)
		if IsCode(err, CodeKeyNotFound) {
			return ErrLockLost
		}
		if err != nil {
			if err := pauseAfter(ctx, err); err != nil {
				return err
			}
			continue
		}
		queue := r.Node.Nodes
		at := slices.IndexFunc(queue, func(n *Node) bool { return n.Value == w.value })
		w.sawRival = at >= w.holders
		switch {
		case at < 0:
			return ErrLockLost
		case at < w.holders:
			return nil
		}
		if err := w.awaitRoom(ctx, queue[at-w.holders:at], r.Index); err != nil {
			return err
		}
	}
}

// maxWatchedKeys limits the connections of a waiter, because each watched key takes one.
const maxWatchedKeys = 16

// awaitRoom waits until one of the keys directly in front is removed after an index. There are as
// many of these keys as the lock has holders, so the waiter's turn cannot come while all of them
// exist, and no other release has to wake the waiter. awaitRoom may return early.
func (w *waiter) awaitRoom(ctx context.Context, inFront Nodes, after uint64) error {
	if len(inFront) > maxWatchedKeys {
		return w.client.awaitRemoval(ctx, w.dir, w.ttl, WatchOptions{After: after, Recursive: true})
	}
	var watches sync.WaitGroup
	defer watches.Wait()
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	ended := make(chan error, len(inFront)) // never closed
	for _, n := range inFront {
		watches.Go(func() { ended <- w.client.awaitRemoval(ctx, n.Key, w.ttl, WatchOptions{After: after}) })
	}
	return <-ended
}

// readQueue lists the queue. It deletes the waiter's other keys, which a join leaves behind if its
// response is lost.
func (w *waiter) readQueue(ctx context.Context, own string) (*Response, error) {
	ctx, cancel := w.client.bounded(ctx, w.ttl)
	defer cancel()
	r, err := w.client.Get(ctx, w.dir, GetOptions{Sorted: true, Quorum: true})
	if err != nil {
		return nil, err
	}
	var queue Nodes
	for _, n := range r.Node.Nodes {
		switch {
		case n.Dir: // the queue of another lock, such as backup/db within backup
		case n.Value == w.value && n.Key != own:
			_, _ = w.client.Delete(ctx, n.Key, DeleteOptions{PrevValue: w.value}) // otherwise the key expires
		default:
			queue = append(queue, n)
		}
	}
	r.Node.Nodes = queue
	return r, nil
}

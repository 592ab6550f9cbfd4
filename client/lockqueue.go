package client

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"path"
	"slices"
	"time"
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
func (c *Client) Lock(ctx context.Context, name string, o LockOptions) (*Lock, error) {
	p := &place{client: c, dir: path.Join(locksDir, name), ttl: lockTTL(o.TTL), holders: max(o.Holders, 1)}
	l, err := p.take(ctx)
	if IsCode(err, CodeUnauthorized) {
		return nil, fmt.Errorf("%w: the lock needs the right to read and write %s*", err, p.dir)
	}
	return l, err
}

// place is a key in the queue for a lock. The oldest keys hold the lock.
type place struct {
	client   *Client
	dir, key string
	ttl      time.Duration
	holders  int
}

func (p *place) take(ctx context.Context) (*Lock, error) {
	host, _ := os.Hostname() // only for people who look at the queue
	writing, cancel := lingering(ctx)
	defer cancel()
	sent := time.Now()
	r, err := p.client.CreateInOrder(writing, p.dir, fmt.Sprintf("%s-%d", host, os.Getpid()), p.ttl)
	if err != nil {
		return nil, err
	}
	p.key = r.Node.Key
	return p.client.newLock(r.Node, p, p.ttl, sent).acquire(ctx, p.awaitTurn)
}

func (p *place) refresh(ctx context.Context) error {
	_, err := p.client.Set(ctx, p.key, "", SetOptions{TTL: p.ttl, Refresh: true, Exist: Present})
	return err
}

func (p *place) release(ctx context.Context) error {
	_, err := p.client.Delete(ctx, p.key, DeleteOptions{})
	return err
}

// awaitTurn returns when few enough keys are in front.
func (p *place) awaitTurn(ctx context.Context) error {
	for {
		r, err := p.client.Get(ctx, p.dir, GetOptions{Sorted: true, Quorum: true})
		if err != nil {
			if err := pauseAfter(ctx, err); err != nil {
				return err
			}
			continue
		}
		// A directory is the queue of another lock, such as backup/db within backup.
		queue := slices.DeleteFunc(r.Node.Nodes, func(n *Node) bool { return n.Dir })
		slices.SortFunc(queue, func(a, b *Node) int { return cmp.Compare(a.CreatedIndex, b.CreatedIndex) })
		at := slices.IndexFunc(queue, func(n *Node) bool { return n.Key == p.key })
		switch {
		case at < 0:
			return ErrLockLost
		case at < p.holders:
			return nil
		case p.holders == 1: // each client watches only the key in front, so that none is woken in vain
			err = p.client.awaitRemoval(ctx, queue[at-1].Key, WatchOptions{After: r.Index})
		default:
			err = p.client.awaitRemoval(ctx, p.dir, WatchOptions{After: r.Index, Recursive: true})
		}
		if err != nil {
			return err
		}
	}
}

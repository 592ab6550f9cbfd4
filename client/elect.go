package client

import (
	"context"
	"time"
)

// Elect waits until the key does not exist, and creates it with the value, as `pando elect` does.
// Other programs read the key to find the leader. ctx limits only the wait: the caller then leads
// until Unlock. ttl is as in LockOptions.
func (c *Client) Elect(ctx context.Context, key, value string, ttl time.Duration) (*Lock, error) {
	o := &office{client: c, key: key, value: value, ttl: lockTTL(ttl)}
	writing, cancel := lingering(ctx)
	defer cancel()
	for {
		sent := time.Now()
		r, err := c.Set(writing, key, value, SetOptions{TTL: o.ttl, Exist: Absent})
		switch {
		case err == nil:
			o.created, o.index = r.Node.CreatedIndex, r.Node.ModifiedIndex
			noQueue := func(context.Context) error { return nil }
			return c.newLock(r.Node, o, o.ttl, sent).acquire(ctx, noQueue)
		case IsCode(err, CodeNodeExists):
			err = o.vacancy(ctx)
		default:
			err = pauseAfter(ctx, err)
		}
		if err != nil {
			return nil, err
		}
	}
}

// office is a key whose value names the leader.
type office struct {
	client     *Client
	key, value string
	ttl        time.Duration
	created    uint64 // which stays while the key is refreshed
	index      uint64 // of the last write: whoever changes the key takes the leadership away
}

// vacancy waits until the key is gone. It may return early.
func (o *office) vacancy(ctx context.Context) error {
	r, err := o.client.Get(ctx, o.key, GetOptions{Quorum: true})
	if IsCode(err, CodeKeyNotFound) {
		return nil
	}
	if err != nil {
		return pauseAfter(ctx, err)
	}
	return o.client.awaitRemoval(ctx, o.key, WatchOptions{After: r.Index})
}

func (o *office) refresh(ctx context.Context) error {
	return o.ifOurs(ctx, func(index uint64) (*Response, error) {
		return o.client.Set(ctx, o.key, o.value, SetOptions{TTL: o.ttl, PrevIndex: index})
	})
}

func (o *office) release(ctx context.Context) error {
	return o.ifOurs(ctx, func(index uint64) (*Response, error) {
		return o.client.Delete(ctx, o.key, DeleteOptions{PrevIndex: index})
	})
}

// ifOurs calls write with the index of this process's last write, which the key must still have.
func (o *office) ifOurs(ctx context.Context, write func(index uint64) (*Response, error)) error {
	r, err := write(o.index)
	if IsCode(err, CodeTestFailed) {
		// The answer to an earlier refresh may have been lost: then the key is still ours.
		now, readErr := o.client.Get(ctx, o.key, GetOptions{Quorum: true})
		if readErr != nil {
			return readErr
		}
		if now.Node.CreatedIndex != o.created || now.Node.Value != o.value {
			return err
		}
		r, err = write(now.Node.ModifiedIndex)
	}
	if err == nil {
		o.index = r.Node.ModifiedIndex
	}
	return err
}

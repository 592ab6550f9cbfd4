package client

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pando/internal/network/endpoint"
)

// Elect waits until the key does not exist, and creates it with the value, as `pando elect` does.
// Other programs read the key to find the leader. ctx limits only the wait: the caller then leads
// until Unlock. ttl is as in LockOptions.
//
// If the response to the creation is lost, nobody leads until the key expires. The caller cannot adopt
// the key, because a rival may have created it with the same value.
//
// Elect waits through any outage. If the deadline of ctx passes before the caller has seen a rival,
// the error is also an *UnavailableError.
func (c *Client) Elect(ctx context.Context, key, value string, ttl time.Duration) (*Lock, error) {
	k := lockKey{name: endpoint.KeyName(key), value: value, ttl: lockTTL(ttl)}
	for sawRival := false; ; {
		l, err := c.lead(ctx, k)
		if err == nil {
			return l, nil
		}
		if IsCode(err, CodeNodeExists) {
			sawRival = true
		} else if err := pauseAfter(ctx, err); err != nil {
			return nil, explainTimeout(ctx, err, sawRival)
		}
		if err := c.awaitVacancy(ctx, k.name, k.ttl); err != nil {
			return nil, explainTimeout(ctx, err, sawRival)
		}
	}
}

// explainTimeout blames the cluster if the deadline of ctx has ended a wait in which no rival was seen.
func explainTimeout(ctx context.Context, err error, sawRival bool) error {
	timedOut := ctx.Err() == context.DeadlineExceeded || errors.Is(context.Cause(ctx), context.DeadlineExceeded)
	if !timedOut || !errors.Is(err, context.Cause(ctx)) || sawRival {
		return err
	}
	return &UnavailableError{Failures: []error{fmt.Errorf("no member has said whether the lock is free: %w", err)}}
}

// lead tries once to create the leader's key.
func (c *Client) lead(ctx context.Context, k lockKey) (*Lock, error) {
	writing, cancel := c.lingering(ctx, k.ttl)
	defer cancel()
	sent := time.Now()
	r, err := c.Set(writing, k.name, k.value, SetOptions{TTL: k.ttl, Exist: Absent})
	if err != nil {
		return nil, err
	}
	noQueue := func(context.Context, *Lock) error { return nil }
	return c.newLock(k, r, sent).acquire(ctx, noQueue)
}

// awaitVacancy waits until the key is gone. It may return early.
func (c *Client) awaitVacancy(ctx context.Context, key string, ttl time.Duration) error {
	reading, cancel := c.bounded(ctx, ttl)
	defer cancel()
	r, err := c.Get(reading, key, GetOptions{Quorum: true})
	if IsCode(err, CodeKeyNotFound) {
		return nil
	}
	if err != nil {
		return pauseAfter(ctx, err)
	}
	return c.awaitRemoval(ctx, key, ttl, WatchOptions{After: r.Index})
}

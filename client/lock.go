package client

import (
	"cmp"
	"context"
	"errors"
	"math"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/wait"
)

const (
	defaultLockTTL = 10 * time.Second
	// refreshesPerTTL is chosen so that a holder outlasts an outage of 47% of the TTL. That is the time
	// from a due refresh to the end of Context.
	refreshesPerTTL = 5
	// attemptsPerTTL is the rate at which a refresh or a release tries further members.
	attemptsPerTTL = 20
	// lockRetryPause is the pause after a failure that may pass.
	lockRetryPause = 200 * time.Millisecond
	// lingerTime is how long a canceled call still waits for the response to a write.
	lingerTime = 2 * time.Second
)

// ErrLockLost says that a lock can no longer be relied on.
var ErrLockLost = errors.New("the lease is lost: the key is gone, or could not be refreshed in time")

// Lock is a held lock or leadership: a key with a TTL, which is refreshed until Unlock is called.
// Any goroutine may call its methods.
type Lock struct {
	// Key is the holder's key.
	Key string
	// Index is the fencing token, which grows from holder to holder. A paused process cannot notice
	// that it has lost a lock, so the protected resource should refuse any lower index than its latest.
	Index uint64

	client *Client
	ttl    time.Duration
	key    atomic.Pointer[lockKey]

	// kept ends when the refreshes stop. held ends with kept, or earlier if the expiry is near.
	kept, held       context.Context
	endKept, endHeld context.CancelCauseFunc
	workers          sync.WaitGroup
	unlock           func() error
}

// Context ends when the work under the lock has to stop. If refreshes fail, it ends with the cause
// ErrLockLost a third of the TTL before anybody else can have the lock. If somebody deletes the key,
// the next refresh notices. Unlock also ends the context.
func (l *Lock) Context() context.Context { return l.held }

// Expiry is the earliest time at which the key can expire, or the zero time once the key is lost.
// Refreshes continue after Context has ended, so a holder that is cleaning up may gain time.
func (l *Lock) Expiry() time.Time {
	if context.Cause(l.kept) == ErrLockLost {
		return time.Time{}
	}
	return l.key.Load().sent.Add(l.ttl)
}

// Unlock stops the refreshes and deletes the key. It must also be called after the lock was lost,
// and may be called again. It returns ErrLockLost if the key was gone. After any other error, the
// key expires by itself.
func (l *Lock) Unlock() error { return l.unlock() }

// newLock begins to refresh a key, which was created by a request that was sent at the given time.
func (c *Client) newLock(k lockKey, creation *Response, sent time.Time) *Lock {
	l := &Lock{Key: creation.Node.Key, Index: creation.Node.CreatedIndex, client: c, ttl: k.ttl}
	l.key.Store(k.after(creation, sent))
	l.kept, l.endKept = context.WithCancelCause(context.Background())
	l.held, l.endHeld = context.WithCancelCause(l.kept)
	l.unlock = sync.OnceValue(l.release)
	l.workers.Go(l.keep)
	return l
}

// keep refreshes the key of a holder, a leader or a waiter, until the key is lost or kept ends.
func (l *Lock) keep() {
	for wait.Sleep(l.kept, l.ttl/refreshesPerTTL-time.Since(l.key.Load().sent)) {
		ctx, cancel := context.WithTimeout(l.kept, l.ttl)
		refreshed, err := stagger(ctx, l.client, math.MaxInt, l.ttl/attemptsPerTTL, l.key.Load().refresh)
		cancel()
		switch {
		case err == nil:
			l.key.Store(refreshed)
		case isLost(err):
			l.endKept(ErrLockLost)
		default: // the key lasts until its TTL ends, and the refusal may end sooner
			wait.Sleep(l.kept, l.ttl/attemptsPerTTL)
		}
	}
}

// acquire returns the lock when awaitTurn has succeeded. After a failure, it deletes the key.
func (l *Lock) acquire(ctx context.Context, awaitTurn func(context.Context, *Lock) error) (*Lock, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(l.kept, func() { cancel(ErrLockLost) })
	defer stop()
	err := awaitTurn(ctx, l)
	// If the turn comes just after an outage, work that began before a refresh would be stopped at once.
	for err == nil && time.Until(l.Expiry()) < l.ttl/2 {
		err = pauseAfter(ctx, nil)
	}
	if err := cmp.Or(context.Cause(ctx), err); err != nil {
		_ = l.Unlock() // otherwise the key expires
		return nil, err
	}
	l.workers.Go(l.watchExpiry)
	return l, nil
}

// watchExpiry ends Context when a third of the TTL is left, and stops the refreshes when the key
// expires. A hung refresh delays neither step.
func (l *Lock) watchExpiry() {
	l.awaitTimeLeft(l.ttl / 3)
	l.endHeld(cmp.Or(context.Cause(l.kept), ErrLockLost))
	l.awaitTimeLeft(0)
	l.endKept(ErrLockLost)
}

// awaitTimeLeft waits until the key's remaining time has fallen to left, or the refreshes have ended.
func (l *Lock) awaitTimeLeft(left time.Duration) {
	for l.kept.Err() == nil && time.Until(l.Expiry()) > left {
		wait.Sleep(l.kept, time.Until(l.Expiry().Add(-left)))
	}
}

func (l *Lock) release() error {
	l.endKept(nil)
	l.workers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), l.ttl)
	defer cancel()
	key := l.key.Load()
	var attempts atomic.Int32
	remove := func(ctx context.Context, c *Client) (*Response, error) {
		attempts.Add(1)
		return key.remove(ctx, c)
	}
	_, err := stagger(ctx, l.client, l.client.oneRound(), l.ttl/attemptsPerTTL, remove)
	if err != nil && !isLost(err) {
		return err
	}
	key.removeQueue(ctx, l.client)
	removedByAnotherAttempt := attempts.Load() > 1 && time.Until(l.Expiry()) > 0
	if err != nil && !removedByAnotherAttempt {
		return ErrLockLost
	}
	return nil
}

// lockTTL applies the default, and the shortest TTL that a server has.
func lockTTL(ttl time.Duration) time.Duration {
	return max(cmp.Or(ttl, defaultLockTTL), time.Second)
}

// bounded returns the context for one request of a waiter. The request has time for every endpoint,
// but a response that stops halfway does not hold up the queue for long.
func (c *Client) bounded(ctx context.Context, ttl time.Duration) (context.Context, context.CancelFunc) {
	return context.WithTimeoutCause(ctx, max(ttl, time.Duration(c.oneRound())*c.cfg.Timeout), errSilent)
}

// lingering returns a context that ends a while after ctx, for the write that creates a lock's key.
// Without the response the key could not be released, and others would wait for its TTL.
func (c *Client) lingering(ctx context.Context, ttl time.Duration) (context.Context, context.CancelFunc) {
	limited, release := c.bounded(context.WithoutCancel(ctx), ttl)
	late, cancel := context.WithCancelCause(limited)
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(lingerTime, func() { cancel(context.Cause(ctx)) })
	})
	return late, func() {
		stop()
		release()
	}
}

// awaitRemoval waits until a watched key is removed. It may return early, and returns after one TTL
// at the latest, because the watch's connection may have fallen silent.
func (c *Client) awaitRemoval(ctx context.Context, key string, ttl time.Duration, o WatchOptions) error {
	watching, cancel := context.WithTimeout(ctx, ttl)
	defer cancel()
	// The lock may be free while the watch is at a hung member, so the watch probes its member early.
	impatient := c.startingAt(0)
	impatient.cfg.Timeout = min(c.cfg.Timeout, time.Second)
	w := impatient.Watch(key, o)
	for {
		event, err := w.Next(watching)
		if watching.Err() != nil {
			return context.Cause(ctx)
		}
		c.answered(impatient.Endpoints()[0])
		if IsCode(err, CodeCleared) {
			return pauseAfter(ctx, nil)
		}
		if err != nil {
			return pauseAfter(ctx, err)
		}
		switch event.Action {
		case "delete", "expire", "compareAndDelete":
			return nil
		}
	}
}

// pauseAfter waits a moment after a failure that may pass. An error means that a retry is of no use.
func pauseAfter(ctx context.Context, err error) error {
	if IsRefusal(err) {
		return err
	}
	wait.Sleep(ctx, lockRetryPause)
	return context.Cause(ctx)
}

// isLost reports whether a member has said that a lock's key is gone, or has been replaced.
func isLost(err error) bool {
	return isMissing(err) || IsCode(err, CodeTestFailed) || IsCode(err, CodeNotFile)
}

package client

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/host/wait"
)

const (
	defaultLockTTL = 10 * time.Second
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
	claim  claim
	ttl    time.Duration
	expiry atomic.Pointer[time.Time]

	// kept ends when the refreshes stop. held ends with kept, or earlier if the expiry is near.
	kept, held       context.Context
	endKept, endHeld context.CancelCauseFunc
	workers          sync.WaitGroup
	unlock           func() error
}

// claim writes the key of a Lock. Only one goroutine at a time calls its methods.
type claim interface {
	refresh(context.Context) error
	release(context.Context) error
}

// Context ends when the work under the lock has to stop. If refreshes fail, it ends with the cause
// ErrLockLost a third of the TTL before anybody else can have the lock. If somebody deletes the key,
// the next refresh notices. Unlock also ends the context.
func (l *Lock) Context() context.Context { return l.held }

// Expiry is the earliest time at which the key can expire, or the zero time once the key is lost.
// Refreshes continue after Context has ended, so a holder that is cleaning up may gain time.
func (l *Lock) Expiry() time.Time { return *l.expiry.Load() }

// Unlock stops the refreshes and deletes the key. It must also be called after the lock was lost,
// and may be called again. It returns ErrLockLost if the key was gone. After any other error, the
// key expires by itself.
func (l *Lock) Unlock() error { return l.unlock() }

// newLock begins to refresh a key, which was created by a request that was sent at the given time.
func (c *Client) newLock(key *Node, claim claim, ttl time.Duration, sent time.Time) *Lock {
	l := &Lock{Key: key.Key, Index: key.CreatedIndex, client: c, claim: claim, ttl: ttl}
	l.expiry.Store(new(sent.Add(ttl)))
	l.kept, l.endKept = context.WithCancelCause(context.Background())
	l.held, l.endHeld = context.WithCancelCause(l.kept)
	l.unlock = sync.OnceValue(l.release)
	l.workers.Go(l.keep)
	return l
}

// keep refreshes the key four times in each TTL. After an attempt has timed out, that leaves time
// to try another member before Context ends.
func (l *Lock) keep() {
	for sent := range wait.Ticks(l.kept, l.ttl/4) {
		endpoint := l.client.Endpoints()[0]
		attempt, cancel := context.WithTimeout(l.kept, l.ttl/3)
		err := l.claim.refresh(attempt)
		cancel()
		switch {
		case err == nil:
			l.expiry.Store(new(sent.Add(l.ttl)))
		case isFinalRefusal(err), time.Until(l.Expiry()) <= 0:
			l.expiry.Store(&time.Time{})
			l.endKept(ErrLockLost)
			return
		case errors.Is(err, context.DeadlineExceeded): // Config.Timeout may be longer than an attempt
			l.client.failed(endpoint)
		}
	}
}

// acquire returns the lock when awaitTurn has succeeded. After a failure, it deletes the key.
func (l *Lock) acquire(ctx context.Context, awaitTurn func(context.Context) error) (*Lock, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)
	stop := context.AfterFunc(l.kept, func() { cancel(ErrLockLost) })
	defer stop()
	err := awaitTurn(ctx)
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

// watchExpiry ends Context in time, however long a refresh hangs.
func (l *Lock) watchExpiry() {
	for l.held.Err() == nil {
		safe := time.Until(l.Expiry().Add(-l.ttl / 3))
		if safe <= 0 {
			l.endHeld(ErrLockLost)
		}
		wait.Sleep(l.held, safe)
	}
}

func (l *Lock) release() error {
	l.endKept(nil)
	l.workers.Wait()
	ctx, cancel := context.WithTimeout(context.Background(), l.ttl)
	defer cancel()
	err := l.claim.release(ctx)
	if IsCode(err, CodeKeyNotFound) || IsCode(err, CodeTestFailed) {
		return ErrLockLost
	}
	return err
}

// lockTTL applies the default, and the shortest TTL that a server has.
func lockTTL(ttl time.Duration) time.Duration {
	return max(cmp.Or(ttl, defaultLockTTL), time.Second)
}

// lingering returns a context that ends a while after ctx, for the write that creates a lock's key.
// Without the response the key could not be released, and others would wait for its TTL.
func lingering(ctx context.Context) (context.Context, context.CancelFunc) {
	late, cancel := context.WithCancelCause(context.WithoutCancel(ctx))
	stop := context.AfterFunc(ctx, func() {
		time.AfterFunc(lingerTime, func() { cancel(context.Cause(ctx)) })
	})
	return late, func() {
		stop()
		cancel(nil)
	}
}

// awaitRemoval waits until a watched key is removed. It may return early.
func (c *Client) awaitRemoval(ctx context.Context, key string, o WatchOptions) error {
	w := c.Watch(key, o)
	for {
		event, err := w.Next(ctx)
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
	if isFinalRefusal(err) {
		return err
	}
	wait.Sleep(ctx, lockRetryPause)
	return context.Cause(ctx)
}

func isFinalRefusal(err error) bool {
	refused, ok := errors.AsType[*Error](err)
	return ok && refused.Status < http.StatusInternalServerError && refused.Code != CodeCleared
}

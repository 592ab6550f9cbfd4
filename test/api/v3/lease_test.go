package v3

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"

	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// TestLeases: a lease ends with its keys, unless it is renewed; it survives a kill -9.
func TestLeases(t *testing.T) {
	t.Parallel()
	dir := t.TempDir() + "/data"
	s := start(t, dir)
	c := connect(t, s)
	ctx, cancel := context.WithTimeout(t.Context(), 3*patience)
	defer cancel()
	if _, err := c.Revoke(ctx, 7); !errors.Is(err, rpctypes.ErrLeaseNotFound) {
		t.Errorf("revoking what there is not: %v", err)
	}
	long := grantFor(t, c, 600)
	if _, err := c.Put(ctx, "long", "", clientv3.WithLease(long.ID)); err != nil {
		t.Fatal(err)
	}
	expires(t, c, "short")
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) error {
		renewed := grantFor(t, c, timer.Seconds())
		renewal := func() error { return keepAlive(ctx, c, renewed.ID) }
		for end := time.Now().Add(timer.Length * 5 / 4); time.Now().Before(end); {
			timing.Hold(timer.Length / 4)
			if err := timer.Restart(renewal); err != nil {
				return err
			}
		}
		_, err := c.Revoke(ctx, renewed.ID)
		return err
	})
	s.Kill()
	s = start(t, dir)
	c = connect(t, s)
	renew(t, c, long.ID)
	left, err := c.TimeToLive(ctx, long.ID, clientv3.WithAttachedKeys())
	if err != nil || left.TTL < 1 || left.GrantedTTL != 600 || len(left.Keys) != 1 {
		t.Errorf("%+v, %v", left, err)
	}
	if all, err := c.Leases(ctx); err != nil || len(all.Leases) != 1 {
		t.Errorf("%+v, %v", all, err)
	}
	if _, err := c.Revoke(ctx, long.ID); err != nil {
		t.Fatal(err)
	}
	if r, err := c.Get(ctx, "", clientv3.WithPrefix()); err != nil || r.Count != 0 {
		t.Errorf("%+v, %v", r, err)
	}
}

// A lease that is due may still be saved by a new leader, so it must not be reported as gone.
func TestALeaseIsGoneOnlyWithItsKeys(t *testing.T) {
	t.Parallel()
	c, ctx := connect(t, start(t, "")), server.Context(t)
	var lease *clientv3.LeaseGrantResponse
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) error {
		lease = grantFor(t, c, timer.Seconds())
		_, err := c.Put(ctx, "key", "", clientv3.WithLease(lease.ID))
		return err
	})
	server.Until(t, "the lease is gone", func() bool {
		left, err := c.TimeToLive(ctx, lease.ID)
		return err == nil && left.TTL < 0
	})
	if r, err := c.Get(ctx, "key"); err != nil || r.Count != 0 {
		t.Errorf("%+v, %v", r, err)
	}
}

// expires gives a key a short lease and renews it once. The key has to be deleted in the next
// revision, and not before the lease has ended.
func expires(t *testing.T, c *clientv3.Client, key string) {
	t.Helper()
	var put *clientv3.PutResponse
	var due time.Time
	timing.Outrun(t, 2*time.Second, func(timer *timing.Timer) (err error) {
		lease := grantFor(t, c, timer.Seconds())
		if put, err = c.Put(t.Context(), key, "", clientv3.WithLease(lease.ID)); err != nil {
			return err
		}
		due = time.Now().Add(timer.Length)
		return keepAlive(t.Context(), c, lease.ID)
	})
	next := put.Header.Revision + 1
	got := seen(t, c.Watch(t.Context(), key, clientv3.WithRev(next)), 1)
	if got[0] != fmt.Sprintf("DELETE %s=@%d", key, next) || time.Now().Before(due) {
		t.Errorf("%q, %v before the end of the lease", got, time.Until(due))
	}
}

func keepAlive(ctx context.Context, c *clientv3.Client, id clientv3.LeaseID) error {
	r, err := c.KeepAliveOnce(ctx, id)
	if err == nil && r.TTL < 1 {
		return fmt.Errorf("renewed for %d s", r.TTL)
	}
	return err
}

func renew(t *testing.T, c *clientv3.Client, id clientv3.LeaseID) {
	t.Helper()
	if err := keepAlive(t.Context(), c, id); err != nil {
		t.Fatal(err)
	}
}

// TestLocks: etcd's own library for locks works, which is built on leases, transactions and watches.
func TestLocks(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	ctx := server.Context(t)
	done := make(chan error)
	var held atomic.Int32
	for range 5 {
		c := connect(t, s)
		go func() {
			done <- lockInTurn(ctx, c, &held)
		}()
	}
	for range 5 {
		if err := <-done; err != nil {
			t.Error(err)
		}
	}
}

// lockInTurn takes a lock again and again. held counts who has it.
func lockInTurn(ctx context.Context, c *clientv3.Client, held *atomic.Int32) error {
	session, err := concurrency.NewSession(c, concurrency.WithTTL(600))
	if err != nil {
		return err
	}
	defer session.Close()
	lock := concurrency.NewMutex(session, "/lock")
	for range 5 {
		if err := lock.Lock(ctx); err != nil {
			return err
		}
		if held.Add(1) != 1 {
			return errors.New("two have the lock")
		}
		held.Add(-1)
		if err := lock.Unlock(ctx); err != nil {
			return err
		}
	}
	return nil
}

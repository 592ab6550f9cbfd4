package v3

import (
	"context"
	"errors"
	"sync/atomic"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// TestLeases: a lease ends with its keys, unless it is renewed; who renews it keeps it over a kill -9.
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
	begun := time.Now()
	short, err := c.Grant(ctx, 2)
	if err != nil {
		t.Fatal(err)
	}
	long, err := c.Grant(ctx, 4)
	if err != nil {
		t.Fatal(err)
	}
	for key, id := range map[string]clientv3.LeaseID{"short": short.ID, "long": long.ID} {
		if _, err := c.Put(ctx, key, "", clientv3.WithLease(id)); err != nil {
			t.Fatal(err)
		}
	}
	ended := c.Watch(ctx, "short", clientv3.WithRev(4))
	renew(t, c, long.ID)
	if got := seen(t, ended, 1); got[0] != "DELETE short=@4" || time.Since(begun) < 2*time.Second {
		t.Errorf("%q after %v", got, time.Since(begun))
	}
	renew(t, c, long.ID)
	s.Kill()
	s = start(t, dir)
	c = connect(t, s)
	renew(t, c, long.ID)
	left, err := c.TimeToLive(ctx, long.ID, clientv3.WithAttachedKeys())
	if err != nil || left.TTL < 1 || left.GrantedTTL != 4 || len(left.Keys) != 1 {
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

func renew(t *testing.T, c *clientv3.Client, id clientv3.LeaseID) {
	t.Helper()
	if r, err := c.KeepAliveOnce(t.Context(), id); err != nil || r.TTL < 1 {
		t.Fatalf("%+v, %v", r, err)
	}
}

// TestLocks: etcd's own library for locks works, which is built on leases, transactions and watches.
func TestLocks(t *testing.T) {
	t.Parallel()
	s := start(t, "")
	ctx, cancel := context.WithTimeout(t.Context(), patience)
	defer cancel()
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
	session, err := concurrency.NewSession(c, concurrency.WithTTL(10))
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

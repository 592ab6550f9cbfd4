package client_test

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func startLockServer(t *testing.T) (*server.Server, *client.Client) {
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	return s, c
}

func TestLockIsHeldUntilUnlock(t *testing.T) {
	s, c := startLockServer(t)
	waiting, cancel := context.WithCancel(t.Context())
	first, err := c.Lock(waiting, "a", client.LockOptions{TTL: time.Hour})
	cancel()
	must.Succeed(t, err)
	out, status := server.TryPando(t, "--endpoints", s.Endpoint, "lock", "--ttl", "3", "--timeout", "0.2s", "a", "--", "true")
	if status == 0 {
		t.Fatalf("pando lock has also got the lock: %s", out)
	}
	must.Succeed(t, first.Context().Err(), first.Unlock(), first.Unlock())
	if cause := context.Cause(first.Context()); cause != context.Canceled {
		t.Errorf("after Unlock, the context has the cause %v", cause)
	}

	second, err := c.Lock(server.Context(t), "a", client.LockOptions{TTL: time.Hour})
	must.Succeed(t, err)
	if second.Index <= first.Index {
		t.Errorf("the index %d follows %d", second.Index, first.Index)
	}
	must.Return(t)(c.Delete(t.Context(), second.Key, client.DeleteOptions{}))
	if err := second.Unlock(); !errors.Is(err, client.ErrLockLost) {
		t.Errorf("Unlock of a deleted key: %v", err)
	}
}

func TestExampleOfALock(t *testing.T) {
	s, c := startLockServer(t)
	defaults := client.DefaultEndpoints
	defer func() { client.DefaultEndpoints = defaults }()
	client.DefaultEndpoints = []string{s.Endpoint}
	timing.Outrun(t, client.DefaultTimeout, func(*timing.Timer) error {
		ExampleClient_Lock()
		_, err := c.Get(t.Context(), "/report", client.GetOptions{})
		return err
	})
}

// The context outlasts the TTL while the server responds, and ends in time when the server hangs.
func TestLockContextEndsBeforeTheKey(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s, c := startLockServer(t)
	timing.Outrun(t, time.Second/3, func(timer *timing.Timer) error {
		timer.Begin()
		l, err := c.Lock(t.Context(), "a", client.LockOptions{TTL: 3 * timer.Length})
		if err != nil {
			return err
		}
		defer l.Unlock()
		timing.Hold(4 * timer.Length)
		key, err := c.Get(l.Context(), l.Key, client.GetOptions{})
		if err != nil {
			return err
		}
		s.Signal(syscall.SIGSTOP)
		defer s.Signal(syscall.SIGCONT)
		<-l.Context().Done()
		if cause := context.Cause(l.Context()); cause != client.ErrLockLost {
			t.Fatalf("the cause is %v", cause)
		}
		if time.Now().After(*key.Node.Expiration) {
			return errors.New("the context has outlived the key")
		}
		return nil
	})
}

//go:build long

package clients

import (
	"context"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The lock of Pando's Go client and the lock of python-etcd exclude each other.
func TestPythonEtcdSharesLocks(t *testing.T) {
	parallel(t)
	at := server.Options{Client: server.FreeAddr(t)}
	s := server.Start(t, at)
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	python := func(code string) {
		const start = "import etcd, sys, urllib.parse; u = urllib.parse.urlparse(sys.argv[1]); " +
			"c = etcd.Client(u.hostname, u.port); lock = etcd.Lock(c, 'a'); "
		run(t, "", "/usr/bin/python3", "-c", start+code, s.Endpoint)
	}
	options := client.LockOptions{TTL: time.Hour}
	for _, name := range []string{"a/b/c", "a/0/b/c", "a/-/c"} { // their directories are in the queue of a
		nested, err := c.Lock(t.Context(), name, options)
		must.Succeed(t, err)
		must.Succeed(t, nested.Unlock())
	}
	held, err := c.Lock(t.Context(), "a", options)
	must.Succeed(t, err)
	python("assert not lock.acquire(blocking=False); lock.release()")
	must.Succeed(t, held.Unlock())

	python("assert lock.acquire(blocking=False); c.write('/uuid', lock.uuid)")
	waiters := func(n int) {
		server.Until(t, "the Go clients wait", func() bool { return server.Watchers(t, s.Endpoint) == n })
	}
	impatient, giveUp := context.WithCancel(t.Context())
	defer giveUp()
	first := passLock(impatient, c)
	waiters(1)
	second := passLock(t.Context(), c)
	waiters(2)

	// Each event makes the second waiter read the queue again, after a renewal.
	const resume = "lock.uuid = c.read('/uuid').value; "
	for _, event := range []func(){
		func() {
			giveUp()
			<-first
		},
		func() {
			must.Succeed(t, s.Stop())
			at.Dir = s.Dir
			s = server.Start(t, at)
		},
	} {
		python(resume + "assert lock.acquire(blocking=False)")
		event()
		mustWait(t, s, second)
	}
	python(resume + "lock.release()")
	must.Succeed(t, <-second)
}

// passLock takes the lock "a" and releases it. The channel receives the result.
func passLock(ctx context.Context, c *client.Client) <-chan error {
	done := make(chan error, 1)
	go func() {
		held, err := c.Lock(ctx, "a", client.LockOptions{TTL: time.Hour})
		if err == nil {
			err = held.Unlock()
		}
		done <- err
	}()
	return done
}

func mustWait(t *testing.T, s *server.Server, waiter <-chan error) {
	t.Helper()
	server.Until(t, "the Go client waits", func() bool { return len(waiter) > 0 || server.Watchers(t, s.Endpoint) == 1 })
	if len(waiter) > 0 {
		t.Fatalf("the Go client has not waited for the holder: %v", <-waiter)
	}
}

func TestEarlierReleaseSharesLocks(t *testing.T) {
	parallel(t)
	s := server.Start(t, server.Options{})
	old, current := server.LastRelease(t), server.Build(t)
	for holder, rival := range map[string]string{old: current, current: old} {
		lock := slices.Concat(server.PatientFlags, []string{"--endpoints", s.Endpoint, "lock", "--ttl", "600"})
		cmd := exec.Command(holder, slices.Concat(lock, []string{"a", "--", rival}, lock, []string{"--timeout", "1", "a", "--", "true"})...)
		out, _ := cmd.CombinedOutput()
		if !strings.Contains(string(out), "not free in time") {
			t.Errorf("%s has not waited for %s: %s", rival, holder, out)
		}
	}
}

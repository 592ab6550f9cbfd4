//go:build long

package clients

import (
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// The lock of Pando's Go client and the lock of python-etcd exclude each other.
func TestPythonEtcdSharesLocks(t *testing.T) {
	parallel(t)
	s := server.Start(t, server.Options{})
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	must.Succeed(t, err)
	python := func(code string) {
		const start = "import etcd, sys, urllib.parse; u = urllib.parse.urlparse(sys.argv[1]); " +
			"c = etcd.Client(u.hostname, u.port); lock = etcd.Lock(c, 'a'); "
		run(t, "", "/usr/bin/python3", "-c", start+code, s.Endpoint)
	}
	options := client.LockOptions{TTL: time.Hour}
	held, err := c.Lock(t.Context(), "a", options)
	must.Succeed(t, err)
	python("assert not lock.acquire(blocking=False); lock.release()")
	must.Succeed(t, held.Unlock())

	python("assert lock.acquire(blocking=False); c.write('/uuid', lock.uuid)")
	done := make(chan error, 1)
	go func() {
		held, err := c.Lock(t.Context(), "a", options)
		if err == nil {
			err = held.Unlock()
		}
		done <- err
	}()
	server.Until(t, "the Go client waits", func() bool { return server.Watchers(t, s.Endpoint) == 1 })
	python("lock.uuid = c.read('/uuid').value; lock.release()")
	must.Succeed(t, <-done)
}

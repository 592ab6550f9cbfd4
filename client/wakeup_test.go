package client_test

import (
	"context"
	"errors"
	"io"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"sync"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/moments"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// heldKey is the first key in the queue of the lock "l".
const heldKey = "/_locks/l/0"

// waitsForRemoval return nil once heldKey is gone. known is a read of that key.
var waitsForRemoval = map[string]func(ctx context.Context, c *client.Client, known *client.Response) error{
	"Wait": func(ctx context.Context, c *client.Client, known *client.Response) error {
		_, err := c.Wait(ctx, heldKey, client.WaitOptions{Known: known.Node.ModifiedIndex})
		if client.IsCode(err, client.CodeKeyNotFound) {
			return nil
		}
		return errors.Join(err, errors.New("the key is not reported as missing"))
	},
	"Follow after an index": func(ctx context.Context, c *client.Client, known *client.Response) error {
		return followOneEvent(ctx, c, client.FollowOptions{After: known.Index})
	},
	"Follow after a read": func(ctx context.Context, c *client.Client, known *client.Response) error {
		return followOneEvent(ctx, c, client.FollowOptions{Known: known})
	},
	"Lock": func(ctx context.Context, c *client.Client, _ *client.Response) error {
		return unlockAtOnce(c.Lock(ctx, "l", client.LockOptions{TTL: time.Hour}))
	},
	"Elect": func(ctx context.Context, c *client.Client, _ *client.Response) error {
		return unlockAtOnce(c.Elect(ctx, heldKey, "me", time.Hour))
	},
}

func followOneEvent(ctx context.Context, c *client.Client, o client.FollowOptions) error {
	err := c.Follow(ctx, heldKey, o, func(*client.Response) error { return io.EOF })
	if err == io.EOF {
		return nil
	}
	return err
}

func unlockAtOnce(l *client.Lock, err error) error {
	if err != nil {
		return err
	}
	return l.Unlock()
}

// A proxy removes the key before each request that a waiting client sends.
func TestNoWakeUpIsLost(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	target, err := url.Parse(s.Endpoint)
	must.Succeed(t, err)
	for name, wait := range waitsForRemoval {
		t.Run(name, func(t *testing.T) {
			moments.Each(t, func(t *testing.T, m *moments.Moment) {
				proxy := httptest.NewServer(&httputil.ReverseProxy{FlushInterval: -1, Rewrite: func(r *httputil.ProxyRequest) {
					m.Call()
					r.SetURL(target)
				}})
				defer proxy.Close()
				ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
				defer cancel()
				direct, proxied := patientClientOf(t, s.Endpoint), patientClientOf(t, proxy.URL)
				known, err := direct.Set(ctx, heldKey, "other", client.SetOptions{})
				must.Succeed(t, err)
				var removal error
				m.Change = func() { _, removal = direct.Delete(ctx, heldKey, client.DeleteOptions{}) }
				server.Until(t, "earlier watches end", func() bool { return server.Watchers(t, s.Endpoint) == 0 })
				var waiting sync.WaitGroup
				waiting.Go(func() { err = wait(ctx, proxied, known) })
				server.Until(t, "the client waits", func() bool { return m.Passed() || server.Watchers(t, s.Endpoint) > 0 })
				m.Waiting()
				waiting.Wait()
				must.Succeed(t, removal, err)
			})
		})
	}
}

func patientClientOf(t *testing.T, endpoint string) *client.Client {
	c, err := client.New(client.Config{Endpoints: []string{endpoint}, Timeout: time.Minute})
	must.Succeed(t, err)
	return c
}

//go:build long

package gateways

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"runtime"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"go.uber.org/zap"

	"pando/client"
	"pando/config"
	"pando/internal/host"
	"pando/server"
	"pando/test/harness/cluster/history/clients"
	"pando/test/harness/inprocess/memnet"
	"pando/test/harness/must"
)

const ttl = 10 * time.Second

// inVirtualTime runs a story beside a whole member.
func inVirtualTime(t *testing.T, story func(*testing.T, network)) {
	emptyPools := func() { // a pooled timer or channel must not cross the border of a bubble
		runtime.GC()
		runtime.GC()
	}
	emptyPools()
	defer emptyPools()
	synctest.Test(t, func(t *testing.T) {
		machine, port := memnet.New().Host("127.0.0.1"), 3000
		n := network{member: "127.0.0.1:2379", dial: host.Dialer(machine, &net.Dialer{Timeout: time.Minute})}
		n.listen = func() (net.Listener, string) {
			port++
			address := fmt.Sprint("127.0.0.1:", port)
			return machine.Listen(address), address
		}
		cfg, err := config.Parse([]string{
			"--data-dir", t.TempDir(), "--scrub-every", "0", // waiting for inotify would stop the clock
			"--listen-client-urls", "http://" + n.member, "--advertise-client-urls", "http://" + n.member,
		})
		must.Succeed(t, err)
		member, err := server.Start(cfg, server.Options{Network: machine, Logger: zap.NewNop()})
		must.Succeed(t, err)
		t.Cleanup(func() {
			machine.Kill()
			must.Succeed(t, member.Close())
			time.Sleep(time.Minute) // the timers of libraries run out
		})
		time.Sleep(ttl)
		story(t, n)
	})
}

func (n network) clientOf(endpoint string) *client.Client {
	return clients.Through(&http.Transport{DialContext: n.dial}, endpoint)
}

// take waits for one particular lock or leadership.
type take func(context.Context, *client.Client) (*client.Lock, error)

func taking(command, name string) take {
	return func(ctx context.Context, c *client.Client) (*client.Lock, error) {
		if command == "lock" {
			return c.Lock(ctx, name, client.LockOptions{TTL: ttl})
		}
		return c.Elect(ctx, name, "me", ttl)
	}
}

func TestLocks(t *testing.T) {
	for name, role := range map[string]struct {
		target string
		story  func(context.Context, *gateway, take) error
	}{
		"holder refreshes": {"^PUT .*prevIndex", holds},
		"holder releases":  {"^DELETE", holds},
		"waiter joins":     {"^(PUT|POST)", waits},
		"waiter reads":     {"quorum=true", waits},
		"waiter watches":   {"wait=true", waits},
	} {
		for _, command := range []string{"lock", "elect"} {
			t.Run(command+" "+name, func(t *testing.T) {
				inVirtualTime(t, func(t *testing.T, n network) {
					var all sync.WaitGroup
					defer all.Wait()
					for i, c := range cells() {
						g := startGateway(t, n, c, role.target)
						all.Go(func() {
							err := role.story(t.Context(), g, taking(command, fmt.Sprint(i)))
							if err != nil || !g.struck.Load() {
								t.Errorf("%v: %v; the fault has happened: %t", c, err, g.struck.Load())
							}
						})
					}
				})
			})
		}
	}
}

// holds keeps the lock through the fault, and releases it.
func holds(ctx context.Context, g *gateway, take take) error {
	l, err := take(ctx, g.clientOf(g.endpoints[0]))
	if err != nil {
		return err
	}
	time.Sleep(ttl + time.Second)
	return errors.Join(context.Cause(l.Context()), l.Unlock())
}

// waits gets the lock after the holder's release, and within three TTLs.
func waits(ctx context.Context, g *gateway, take take) error {
	holder, err := take(ctx, g.clientOf(g.member))
	if err != nil {
		return err
	}
	defer holder.Unlock()
	time.AfterFunc(time.Second, func() { _ = holder.Unlock() })
	ctx, cancel := context.WithTimeout(ctx, time.Second+3*ttl)
	defer cancel()
	l, err := take(ctx, g.clientOf(g.endpoints[0]))
	if err != nil {
		return err
	}
	if holder.Context().Err() == nil {
		err = errors.New("there are two holders")
	}
	return errors.Join(err, l.Unlock())
}

// A gateway's 403 is final for a request, but proves nothing about the key.
func TestHolderOutlastsARefusal(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n network) {
		g := startGateway(t, n, cell{fault: http.StatusForbidden}, "^PUT")
		must.Succeed(t, holds(t.Context(), g, taking("lock", "l")))
	})
}

// overrunHistory makes more events than the history of the v2 API keeps.
func overrunHistory(t *testing.T, c *client.Client) {
	var writes sync.WaitGroup
	for range 50 {
		writes.Go(func() {
			for range 22 {
				if _, err := c.Set(t.Context(), "/busy", "1", client.SetOptions{}); err != nil {
					t.Error(err)
				}
			}
		})
	}
	writes.Wait()
}

// A watch is quiet for five minutes, in which other keys push its index out of the history.
func TestQuietWatch(t *testing.T) {
	type row struct{ likeEtcd, frozen bool }
	inVirtualTime(t, func(t *testing.T, n network) {
		ctx, cancel := context.WithTimeout(t.Context(), 6*time.Minute)
		defer cancel()
		var watches sync.WaitGroup
		defer watches.Wait()
		for _, r := range []row{{false, false}, {false, true}, {true, false}, {true, true}} {
			g := startGateway(t, n, cell{}, "")
			g.matches.Store(1) // the gateway only counts the requests
			g.likeEtcd.Store(r.likeEtcd)
			if r.frozen {
				time.AfterFunc(5*time.Minute, g.freeze)
			}
			watches.Go(func() {
				w := n.clientOf(g.endpoints[0]).Watch("/quiet", client.WatchOptions{})
				_, err := w.Next(ctx)
				if r.frozen && err != nil {
					_, err = w.Next(ctx)
				}
				toldOfGap := r.likeEtcd && r.frozen && client.IsCode(err, client.CodeCleared)
				if (err != nil && !toldOfGap) || g.matches.Load() > 30 {
					t.Errorf("%+v: %v, after %d requests", r, err, g.matches.Load())
				}
			})
		}
		time.Sleep(time.Second)
		direct := n.clientOf(n.member)
		overrunHistory(t, direct)
		time.Sleep(5 * time.Minute)
		must.Return(t)(direct.Set(ctx, "/quiet", "1", client.SetOptions{}))
	})
}

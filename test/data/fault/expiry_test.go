//go:build long

package fault

import (
	"context"
	"net/http"
	"sync"
	"testing"
	"time"

	"pando/test/harness/keys"
	"pando/test/harness/server"
)

// Keys that are due together expire in several entries, and a stream gets the event of each.
func TestKeysExpireInSteps(t *testing.T) {
	const writers, each = 20, 450
	clock := server.NewFaultSocket()
	s := server.Start(t, server.Options{Binary: server.BuildFaults(t), Env: []string{clock.Env(server.Faults{})}})
	ctx, cancel := context.WithTimeout(t.Context(), 5*time.Minute)
	defer cancel()
	c := keys.New(s.Endpoint, writers)
	defer c.Close()
	var wg sync.WaitGroup
	for range writers {
		wg.Go(func() {
			for range each {
				if a, err := c.Do(ctx, http.MethodPost, keys.Path("/d"), keys.Form("ttl", "3600")); err != nil || !a.OK() {
					t.Error(a, err)
					return
				}
			}
		})
	}
	wg.Wait()
	before, expired := server.Put(t, s.Endpoint, "/d/stays", "v"), 0
	err := c.Stream(ctx, "/d", before.Index, func(e *keys.Event) bool {
		if e.Action != "expire" { // the stream is open
			return clock.Set(server.Faults{Clock: 2 * time.Hour}) == nil
		}
		expired++
		return expired < writers*each
	})
	entries := server.Do(t, s.Endpoint, http.MethodGet, keys.Path("/d")).RaftIndex - before.RaftIndex
	if err != nil || expired != writers*each || entries < 5 {
		t.Errorf("%d keys expired in %d entries: %v", expired, entries, err)
	}
}

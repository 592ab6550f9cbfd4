package v3

import (
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
)

func TestAFleetLogsInAtOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var pace loginPace
		admitted := func(clients int) int64 {
			var count atomic.Int64
			var all sync.WaitGroup
			for range clients {
				all.Go(func() {
					if pace.wait(t.Context(), "app") == nil {
						count.Add(1)
					}
				})
			}
			all.Wait()
			return count.Load()
		}
		if n := admitted(5000); n != 5000 {
			t.Errorf("only %d of 5,000 clients have logged in", n)
		}
		if n := admitted(1000); n > 500 {
			t.Errorf("%d further logins were admitted within five seconds", n)
		}
	})
}

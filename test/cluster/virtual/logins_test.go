//go:build long

package virtual

import (
	"fmt"
	"sync"
	"testing"
	"time"
)

func TestOnlyAFloodOfLoginsIsSlowedDown(t *testing.T) {
	o := usual(1)
	o.flags = []string{"--bcrypt-cost", "4", "--snapshot-count", "10000"}
	run(t, o, func(c *cluster) {
		m := c.members[0]
		credentials := func(user string) string { return fmt.Sprintf(`{"name":%q,"password":"secret"}`, user) }
		m.expect("POST", "/v3/auth/user/add", credentials("root"), 200, "")
		m.expect("POST", "/v3/auth/user/add", credentials("loop"), 200, "")
		m.expect("POST", "/v3/auth/user/grant", `{"user":"root","role":"root"}`, 200, "")
		m.expect("POST", "/v3/auth/enable", "{}", 200, "")
		logIn := func(user string, timesPerClient int, limit time.Duration) {
			var clients sync.WaitGroup
			defer clients.Wait()
			for range 20 {
				clients.Go(func() {
					for range timesPerClient {
						status, text, err := m.send(limit, "POST", "/v3/auth/authenticate", credentials(user))
						if status != 200 {
							c.t.Errorf("a login of %s: got %d %s, %v", user, status, text, err)
						}
					}
				})
			}
		}
		began := time.Now()
		logIn("loop", 260, slowest)
		if took := time.Since(began); took < 2*time.Second {
			c.t.Errorf("5,200 logins took only %v", took)
		}
		logIn("root", 10, 100*time.Millisecond)
	})
}

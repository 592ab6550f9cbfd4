//go:build long

package virtual

import (
	"strings"
	"testing"
	"time"
)

// flannel never recovers from a compacted watch, and etcd compacts nothing by default.
func TestSmallHistoryStaysByDefault(t *testing.T) {
	run(t, options{size: 2, election: 30 * time.Second}, func(c *cluster) {
		c.note("only the follower has a small quota")
		m, follower := c.members[0], c.members[1]
		follower.stop()
		follower.start("--quota-backend-bytes", "4000000", "--avoid-leadership")
		age := func(value string, d time.Duration) {
			for range 3 {
				m.insist("POST", "/v3/kv/put", `{"key":"aw==","value":"`+value+`"}`, "revision")
			}
			c.pass(float64(d / c.election))
		}
		const oldest = `{"key":"aw==","revision":2}`
		age("", 70*time.Minute)
		m.expect("POST", "/v3/kv/range", oldest, 200, "header")
		age(strings.Repeat("A", 300_000), 7*time.Minute)
		m.expect("POST", "/v3/kv/range", oldest, 400, "compacted")
	})
}

package virtual

import (
	"strings"
	"testing"
	"time"

	"pando/test/harness/need"
)

// flannel never recovers from a compacted watch, and etcd compacts nothing by default.
func TestSmallHistoryStaysByDefault(t *testing.T) {
	need.Long(t)
	run(t, options{size: 1, election: 10 * time.Second}, func(c *cluster) {
		m := c.members[0]
		m.stop()
		m.start("--quota-backend-bytes", "4000000")
		age := func(value string) {
			for range 3 {
				m.insist("POST", "/v3/kv/put", `{"key":"aw==","value":"`+value+`"}`, "revision")
			}
			c.pass(float64(70 * time.Minute / c.election))
		}
		const oldest = `{"key":"aw==","revision":2}`
		age("")
		m.expect("POST", "/v3/kv/range", oldest, 200, "header")
		age(strings.Repeat("A", 300_000))
		m.expect("POST", "/v3/kv/range", oldest, 400, "compacted")
	})
}

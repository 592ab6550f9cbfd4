package cluster

import (
	"net"
	"strings"
	"testing"
	"time"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

// Distant returns another URL for an http endpoint. Each round trip through that URL takes longer by
// the given time.
func Distant(t testing.TB, endpoint string, roundTrip time.Duration) string {
	t.Helper()
	const near, far = 0, 1
	n, addr := newNetwork(t, func(net.Conn) int { return near }), server.FreeAddr(t)
	n.link(near, far).delay, n.link(far, near).delay = roundTrip/2, roundTrip/2
	must.Succeed(t, n.listen(far, addr, strings.TrimPrefix(endpoint, "http://")))
	return "http://" + addr
}

package bench

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// BenchmarkAuditCost measures the server's processor time for a request with --audit-size 0 and with
// the defaults. An iteration is a short turn on each of two servers, so that a busy machine slows both
// alike. The figures are medians.
//
//	go test -run '^$' -bench AuditCost -benchtime 100x ./test/bench
func BenchmarkAuditCost(b *testing.B) {
	for _, name := range []string{"v2-get", "v2-put", "v3-get", "v3-put"} {
		b.Run(name, func(b *testing.B) {
			api, method, _ := strings.Cut(name, "-")
			var costs [2][]float64
			var turns [2]func()
			for i, args := range [][]string{{"--audit-size=0"}, nil} {
				s := server.Start(b, server.Options{Args: args})
				request := map[string]func(*testing.B, *server.Server, bool) func(int) error{"v2": loadOfV2, "v3": loadOfV3}[api](b, s, method == "put")
				turns[i] = func() { costs[i] = append(costs[i], costOf(b, s, request)) }
			}
			var more []float64
			for b.Loop() {
				n := len(more)
				turns[n%2]()
				turns[1-n%2]()
				more = append(more, 100*costs[1][n]/costs[0][n]-100)
			}
			b.ReportMetric(0, "ns/op")
			for unit, all := range map[string][]float64{"cpu-µs": costs[0], "cpu-µs-with-audit": costs[1], "%-more": more} {
				slices.Sort(all)
				b.ReportMetric(all[len(all)/2], unit)
			}
		})
	}
}

func loadOfV2(b *testing.B, s *server.Server, puts bool) (request func(writer int) error) {
	form := []byte("value=" + strings.Repeat("v", valueSize))
	clients, keys := make([]*client, writers), make([]string, writers)
	for w := range clients {
		c, err := dial(strings.TrimPrefix(s.Endpoint, "http://"))
		must.Succeed(b, err)
		b.Cleanup(c.close)
		clients[w], keys[w] = c, fmt.Sprint("/load/", w)
		must.Succeed(b, c.put(keys[w], form))
	}
	if puts {
		return func(w int) error { return clients[w].put(keys[w], form) }
	}
	return func(w int) error { return clients[w].get(keys[w]) }
}

func loadOfV3(b *testing.B, s *server.Server, puts bool) (request func(writer int) error) {
	ctx, value := b.Context(), strings.Repeat("v", valueSize)
	c := content.Connect(b, s.Endpoint)
	keys := make([]string, writers)
	for w := range keys {
		keys[w] = fmt.Sprint("/load/", w)
		must.Succeed(b, errorOf(c.Put(ctx, keys[w], value)))
	}
	if puts {
		return func(w int) error { return errorOf(c.Put(ctx, keys[w], value)) }
	}
	return func(w int) error { return errorOf(c.Get(ctx, keys[w])) }
}

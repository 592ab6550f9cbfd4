package txn

import (
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/prometheus/procfs"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// BenchmarkCostOfAKey compares the CPU time that three members take for a key of 64 bytes, from 16
// clients: in PUTs, and in transactions of 100.
func BenchmarkCostOfAKey(b *testing.B) {
	peers := []any{server.FreeAddr(b), server.FreeAddr(b), server.FreeAddr(b)}
	var members []*server.Server
	for i, peer := range peers {
		members = append(members, server.Launch(b, server.Options{
			Name: fmt.Sprint("m", i), Client: server.FreeAddr(b), Peer: peer.(string),
			Args: []string{fmt.Sprintf("--initial-cluster=m0=http://%s,m1=http://%s,m2=http://%s", peers...)},
		}))
	}
	server.AwaitReady(b, members...)
	for b.Loop() {
		alone, together := costOfAKey(b, members, 1, 1500), costOfAKey(b, members, 100, 200)
		b.ReportMetric(alone, "µs/PUT")
		b.ReportMetric(together, "µs/key")
		if together > alone/4 {
			b.Errorf("a key takes %.1f µs, more than a quarter of a PUT's %.1f µs", together, alone)
		}
	}
}

// costOfAKey has each client send so many requests of so many keys. The result is in microseconds.
func costOfAKey(b *testing.B, members []*server.Server, keys, requests int) float64 {
	const clients = 16
	used := func() (seconds float64) {
		for _, m := range members {
			process, err := procfs.NewProc(m.PID())
			must.Succeed(b, err)
			stat, err := process.Stat()
			must.Succeed(b, err)
			seconds += stat.CPUTime()
		}
		return seconds
	}
	before, value := used(), strings.Repeat("v", 64)
	var running sync.WaitGroup
	for n := range clients {
		c := connect(b, members[n%len(members)].Endpoint)
		running.Go(func() {
			var err error
			ops := make([]client.Op, keys)
			for r := 0; r < requests && err == nil; r++ {
				for i := range ops {
					ops[i] = put(fmt.Sprintf("/app%d/key%d", n, (r*keys+i)%1000), value)
				}
				if keys == 1 {
					_, err = c.Set(b.Context(), ops[0].Key, value, client.SetOptions{})
				} else {
					_, err = c.Txn(b.Context(), ops...)
				}
			}
			if err != nil {
				b.Error(err)
			}
		})
	}
	running.Wait()
	return (used() - before) * 1e6 / float64(clients*requests*keys)
}

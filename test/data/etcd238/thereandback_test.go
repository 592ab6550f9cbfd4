//go:build long

package etcd238

import (
	"fmt"
	"math/rand/v2"
	"testing"

	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// hop is one server's turn with the data directory.
type hop struct {
	pando bool
	kill  bool // ends by kill -9 instead of SIGTERM
}

func (h hop) String() string {
	return fmt.Sprintf("%s that is %s", map[bool]string{true: "Pando", false: "etcd"}[h.pando],
		map[bool]string{true: "killed", false: "stopped"}[h.kill])
}

// Each server finds exactly what the one before it has left: every node with its indexes and its expiration, every
// event of the history, and an index that only its own start has raised.
func TestThereAndBack(t *testing.T) {
	etcd := need.Etcd238(t)
	hops := []hop{{pando: true}, {}, {pando: true}, {kill: true}, {pando: true, kill: true}, {}, {pando: true, kill: true},
		{kill: true}, {pando: true}}
	for name, c := range map[string]struct {
		writes int // of each hop
		args   []string
	}{
		"log only":        {60, nil},
		"snapshots":       {120, []string{"--snapshot-count=50"}},
		"log elsewhere":   {120, []string{"--snapshot-count=50", "--wal-dir=" + t.TempDir() + "/wal"}},
		"history cleared": {400, []string{"--snapshot-count=300"}},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			thereAndBack(t, etcd, hops, c.writes, c.args)
		})
	}
}

func thereAndBack(t *testing.T, etcd string, hops []hop, writes int, args []string) {
	seed := seeds.Of(t)
	random := rand.New(rand.NewPCG(seed, 0))
	dir := t.TempDir() + "/data"
	var left content.State
	for i, h := range hops {
		o := server.Options{Dir: dir, Args: args}
		if !h.pando {
			o.Binary = etcd
		}
		s := server.Start(t, o)
		if i > 0 {
			taken := uint64(1)
			if i == 2 { // the first move from etcd also records that v3 stays closed
				taken++
			}
			content.WaitFor(t, s.Endpoint, left.Index+taken)
			found := content.Read(t, s.Endpoint, left.Last)
			if d := left.Same(found, taken); d != "" {
				t.Fatalf("hop %d, %v: after %v it found\n%s", i, h, hops[i-1], d)
			}
		}
		content.Expire(t, s.Endpoint, random, i%2 == 0)
		last := content.Fill(t, s.Endpoint, random, writes)
		left = content.Read(t, s.Endpoint, last)
		if h.kill {
			s.Kill()
		} else if err := s.Stop(); err != nil {
			t.Fatalf("hop %d, %v: %v", i, h, err)
		}
	}
}

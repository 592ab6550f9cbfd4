//go:build long

package etcd34

import (
	"math/rand/v2"
	"testing"

	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// TestBothAPIs: a directory with keys of both APIs goes from etcd to Pando and back, twice. Each of them ends by a kill or in peace,
// with snapshots of its own or without. After a kill, Pando has to stop cleanly before etcd starts.
func TestBothAPIs(t *testing.T) {
	t.Parallel()
	for name, end := range map[string]func(*testing.T, *server.Server){
		"stop": stop,
		"kill": func(_ *testing.T, s *server.Server) { s.Kill() },
	} {
		for _, count := range []string{"100000", "60"} {
			t.Run(name+" "+count, func(t *testing.T) {
				r := rand.New(rand.NewPCG(11, 12))
				etcds := server.Options{Binary: etcd, Args: append([]string{"--snapshot-count", count}, v2...)}
				s := server.Start(t, etcds)
				pandos := server.Options{Dir: s.Dir, Args: []string{"--snapshot-count", count}}
				etcds.Dir = s.Dir
				for _, next := range []server.Options{pandos, etcds, pandos, etcds} {
					last := content.Fill(t, s.Endpoint, r, 50)
					content.FillV3(t, s.Endpoint, r, 50)
					before, beforeV3 := content.Read(t, s.Endpoint, last), content.ReadV3(t, s.Endpoint, 1)
					end(t, s)
					if name == "kill" && next.Binary == etcd { // Fill has changed the TTL of a directory
						refusedByEtcd(t, s.Dir)
						stop(t, server.Start(t, pandos))
					}
					s = found(t, next, before)
					if d := beforeV3.Differs(content.ReadV3(t, s.Endpoint, 1)); d != "" {
						t.Fatalf("%s found of the v3 API\n%s", next.Binary, d)
					}
				}
			})
		}
	}
}

//go:build long

package etcd238

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/keys"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// etcd's proxy in front of a Pando, and Pando's in front of an etcd: each reads the other's member list, and each goes on from
// the file that the other has left.
func TestProxies(t *testing.T) {
	t.Parallel()
	etcd := need.Etcd238(t)
	for name, c := range map[string]struct{ member, proxy, next string }{
		"etcd before Pando": {"", etcd, ""},
		"Pando before etcd": {etcd, "", etcd},
	} {
		t.Run(name, func(t *testing.T) {
			m := server.Start(t, server.Options{Binary: c.member, Client: server.FreeAddr(t)})
			p := server.Start(t, server.Options{Binary: c.proxy, Client: server.FreeAddr(t),
				Bootstrap: []string{"--initial-cluster", "default=" + m.Peer}, Args: []string{"--proxy", "on"}})
			server.Put(t, p.Endpoint, "/a", "1")
			if got, want := string(server.Do(t, p.Endpoint, "GET", "/v2/config/local/proxy").Body), `{"endpoints":["`+m.Endpoint+"\"]}\n"; got != want {
				t.Errorf("%q, want %q", got, want)
			}
			file := filepath.Join(p.Dir, "proxy", "cluster")
			text, err := os.ReadFile(file)
			if want := `{"PeerURLs":["` + m.Peer + `"]`; err != nil || !strings.HasPrefix(string(text), want) {
				t.Errorf("%s, %v, want %s", text, err, want)
			}
			if err := p.Stop(); err != nil {
				t.Fatal(err)
			}
			next := server.Start(t, server.Options{Binary: c.next, Dir: p.Dir, Client: server.FreeAddr(t)})
			server.Put(t, next.Endpoint, "/a", "2")
		})
	}
}

// Three etcds meet at a Pando, and three Pandos at an etcd.
func TestDiscovery(t *testing.T) {
	t.Parallel()
	etcd := need.Etcd238(t)
	for name, c := range map[string]struct{ service, member string }{
		"etcds at a Pando":  {"", etcd},
		"Pandos at an etcd": {etcd, ""},
	} {
		t.Run(name, func(t *testing.T) {
			s := server.Start(t, server.Options{Binary: c.service})
			server.Put(t, s.Endpoint, "/_etcd/registry/abc/_config/size", "3")
			token := s.Endpoint + "/v2/keys/_etcd/registry/abc"
			var all []*server.Server
			for i := range 3 {
				all = append(all, server.Launch(t, server.Options{Binary: c.member, Name: fmt.Sprint("n", i), Client: server.FreeAddr(t),
					Bootstrap: []string{"--discovery", token}}))
			}
			server.AwaitReady(t, all...)
			server.Put(t, all[0].Endpoint, "/a", "1")
			for _, m := range all {
				if text := string(server.Do(t, m.Endpoint, "GET", keys.Path("/a", "quorum", "true")).Body); !strings.Contains(text, `"value":"1"`) {
					t.Errorf("%s: %s", m.Endpoint, text)
				}
			}
			fourth := server.Start(t, server.Options{Binary: c.member, Name: "n4", Client: server.FreeAddr(t), Bootstrap: []string{"--discovery", token}})
			server.Put(t, fourth.Endpoint, "/a", "2") // a proxy
		})
	}
}

//go:build long

package gateways

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/test/harness/certs"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func TestWatchOutlivesAChangeOfCA(t *testing.T) {
	for _, api := range []string{"--v3=false", "--v3"} {
		t.Run(api, func(t *testing.T) {
			o := server.Options{Client: server.FreeAddr(t), Peer: server.FreeAddr(t), Dir: t.TempDir()}
			file := filepath.Join(t.TempDir(), "ca.crt")
			flags := patient + api + " --ca-file " + file + " --endpoints https://" + o.Client
			var watch *server.Server
			for _, name := range []string{"old-ca", "new-ca"} {
				ca := certs.NewAuthority(t, name)
				o.TLS, o.Args = ca.Client(), ca.Sign(t, certs.Leaf{Name: "server"}).Flags()
				s := server.Start(t, o)
				if watch != nil {
					watch.AwaitLog(t, "unknown authority")
				}
				certs.Copy(t, file, ca.File)
				server.Pando(t, strings.Fields(flags+" set /k signed-by-"+name)...)
				if watch == nil {
					watch = launch(t, flags+" watch --forever --after-index 1 /k")
				}
				watch.AwaitLog(t, "signed-by-"+name)
				s.Kill()
			}
		})
	}
}

// The watches are quiet for longer than a dead connection is kept, and the history moves past them.
// A watch that began again would fail.
func TestQuietWatchKeepsItsPlace(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	var spaces []keyspace.Space
	var watches []*server.Server
	for _, program := range []string{"", "etcd"} {
		s := server.Start(t, server.Options{Binary: program, Args: []string{"--enable-v2"}})
		apis := bothAPIs(t, s, "")
		for _, space := range apis {
			watch := launch(t, fmt.Sprintf("--no-sync --timeout 15s --v3=%t -C %s watch -r /quiet", space.Flat(), s.Endpoint))
			spaces, watches = append(spaces, space), append(watches, watch)
		}
		server.AwaitWatchers(t, s.Endpoint, 1)
		server.Until(t, "the v3 watch begins", func() bool {
			must.Return(t)(apis["v3"].Set(t.Context(), "/busy", "1", client.SetOptions{}))
			return server.Metric(t, s.Endpoint, "etcd_debugging_mvcc_watcher_total") > 0
		})
		overrunHistory(t, apis["v2"].(*keyspace.V2).Client)
		server.Put(t, s.Endpoint, "/quiet/_hidden", "1")
		server.Put(t, s.Endpoint, "/qui/k", "1") // etcd's history takes /qui for a directory above /quiet
		must.Return(t)(apis["v2"].Delete(t.Context(), "/qui", client.DeleteOptions{Recursive: true}))
		must.Return(t)(apis["v3"].Set(t.Context(), "/busy", "2", client.SetOptions{}))
		last, err := apis["v3"].Set(t.Context(), "/busy", "3", client.SetOptions{})
		must.Succeed(t, err)
		server.Until(t, "the v3 watch has caught up", func() bool {
			return server.Metric(t, s.Endpoint, "etcd_debugging_mvcc_slow_watcher_total") == 0
		})
		server.Send(t, "POST", s.Endpoint+"/v3/kv/compaction", fmt.Sprintf(`{"revision":%d}`, last.Node.ModifiedIndex))
	}
	timing.Hold(65 * time.Second)
	for i, space := range spaces {
		must.Return(t)(space.Set(t.Context(), "/quiet/k", "news", client.SetOptions{}))
		watches[i].Exits(t, 0, "news")
	}
}

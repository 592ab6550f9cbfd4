//go:build long

package gateways

import (
	"fmt"
	"os/exec"
	"path"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/test/harness/certs"
	"pando/test/harness/keys"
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

// Each release waits for the other, in both orders.
func TestLocksExcludeRelease16(t *testing.T) {
	takeTurns(t, server.Release(t, "1.6.0"), "lock l", "elect /k")
}

// 1.7.0 was the last release that sent keys as they were typed.
func TestLocksExcludeRelease17(t *testing.T) {
	takeTurns(t, server.Release(t, "1.7.0"),
		"lock l", "lock /a//b", "lock c/d/", "lock ./e/../f", "lock ../app/l", "lock %2F?",
		"elect /k", "elect //g/", "elect h/%2F?", "elect /i//j",
		"elect /m/./n/../o")
}

func takeTurns(t *testing.T, old string, lines ...string) {
	s := server.Start(t, server.Options{})
	current := server.Build(t)
	for _, line := range lines {
		const sign = `{"` // begins the line that a holder prints
		command, key, _ := strings.Cut(line, " ")
		start := func(program string) *server.Server {
			args := strings.Fields(patient + "-o json -C " + s.Endpoint + " " + command + " --ttl 1h " + key)
			if command == "elect" {
				args = append(args, map[string]string{old: "old", current: "current"}[program])
			}
			return server.LaunchCommand(t, program, exec.Command(program, args...))
		}
		holder := start(old)
		holder.AwaitLog(t, sign)
		for _, program := range []string{current, old} {
			server.AwaitWatchers(t, s.Endpoint, 0)
			waiter := start(program)
			server.AwaitWatchers(t, s.Endpoint, 1)
			if strings.Contains(waiter.Log(), sign) {
				t.Fatalf("%s has two holders", line)
			}
			holder.Signal(syscall.SIGTERM)
			if command == "elect" && program == current && path.Clean(key) != key {
				holder.ExitCode(t) // 1.7.0 may leave such a key to expire
				server.Do(t, s.Endpoint, "DELETE", keys.Path(path.Clean(key))+"?prevValue=old")
			}
			waiter.AwaitLog(t, sign)
			holder = waiter
		}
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

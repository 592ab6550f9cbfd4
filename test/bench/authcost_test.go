package bench

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// BenchmarkAuthCost measures the server's processor time for a request, with and without passwords.
// An iteration is a short turn of each on one server, so that a busy machine slows both alike. The
// figures are medians; %-throughput is what a saturated server loses.
//
//	go test -run '^$' -bench AuthCost -benchtime 100x ./test/bench
func BenchmarkAuthCost(b *testing.B) {
	for _, name := range []string{"v2-get", "v2-put", "v3-get", "v3-put"} {
		b.Run(name, func(b *testing.B) {
			s := server.Start(b, server.Options{Args: []string{"--bcrypt-cost=4"}})
			api, method, _ := strings.Cut(name, "-")
			switchTo := map[string]func(*testing.B, *server.Server, bool) switcher{"v2": usersOfV2, "v3": usersOfV3}[api](b, s, method == "put")
			var without, with, lost []float64
			for b.Loop() {
				without = append(without, costOf(b, s, switchTo(false)))
				with = append(with, costOf(b, s, switchTo(true)))
				lost = append(lost, 100-100*without[len(lost)]/with[len(lost)])
			}
			b.ReportMetric(0, "ns/op")
			for unit, all := range map[string][]float64{"cpu-µs": without, "cpu-µs-with-auth": with, "%-throughput": lost} {
				slices.Sort(all)
				b.ReportMetric(all[len(all)/2], unit)
			}
		})
	}
}

// switcher switches passwords on or off, and returns the request of a user who is not root.
type switcher func(passwords bool) (request func(writer int) error)

// costOf returns the microseconds of processor time that the server takes for one request.
func costOf(b *testing.B, s *server.Server, request func(writer int) error) float64 {
	const warmUp, each = 4, 40
	run := func(n int) {
		var all sync.WaitGroup
		for w := range writers {
			all.Go(func() {
				for range n {
					if err := request(w); err != nil {
						b.Error(err)
						return
					}
				}
			})
		}
		all.Wait()
	}
	run(warmUp)
	before := processorTime(b, s)
	run(each)
	return float64(processorTime(b, s)-before) / float64(time.Microsecond) / (writers * each)
}

// processorTime reads the clock of clock_getcpuclockid(3), which is far finer than /proc.
func processorTime(b *testing.B, s *server.Server) time.Duration {
	var t unix.Timespec
	must.Succeed(b, unix.ClockGettime(int32(^s.PID()<<3|2), &t))
	return time.Duration(t.Nano())
}

func errorOf(_ any, err error) error { return err }

func usersOfV2(b *testing.B, s *server.Server, puts bool) switcher {
	addr, form := strings.TrimPrefix(s.Endpoint, "http://"), []byte("value="+strings.Repeat("v", valueSize))
	addUsers(b, addr)
	clients, keys := make([]*client, writers), make([]string, writers)
	for w := range clients {
		c, err := dial(addr)
		must.Succeed(b, err)
		b.Cleanup(c.close)
		clients[w], keys[w] = c, fmt.Sprint("/load/", w)
		must.Succeed(b, c.put(keys[w], form))
	}
	admin(b, addr, "PUT", "/v2/auth/enable", "")
	return func(passwords bool) func(int) error {
		admin(b, addr, map[bool]string{true: "PUT", false: "DELETE"}[passwords], "/v2/auth/enable", "")
		for _, c := range clients {
			c.login = map[bool]string{true: basic("app:app's password")}[passwords]
		}
		if puts {
			return func(w int) error { return clients[w].put(keys[w], form) }
		}
		return func(w int) error { return clients[w].get(keys[w]) }
	}
}

func usersOfV3(b *testing.B, s *server.Server, puts bool) switcher {
	const connections = 8
	ctx, value := b.Context(), strings.Repeat("v", valueSize)
	connect := func(user string) *clientv3.Client {
		return content.ConnectWith(b, clientv3.Config{Endpoints: []string{s.Endpoint}, Username: user, Password: user})
	}
	open, keys := connect(""), make([]string, writers)
	for w := range keys {
		keys[w] = fmt.Sprint("/load/", w)
		must.Succeed(b, errorOf(open.Put(ctx, keys[w], value)))
	}
	must.Succeed(b, errorOf(open.RoleAdd(ctx, "app")), errorOf(open.UserAdd(ctx, "app", "app")), errorOf(open.UserAdd(ctx, "root", "root")),
		errorOf(open.RoleGrantPermission(ctx, "app", "/load/", "/load0", clientv3.PermissionType(clientv3.PermReadWrite))),
		errorOf(open.UserGrantRole(ctx, "app", "app")), errorOf(open.UserGrantRole(ctx, "root", "root")), errorOf(open.AuthEnable(ctx)))
	root, clients := connect("root"), map[bool][]*clientv3.Client{}
	for range connections {
		clients[false], clients[true] = append(clients[false], connect("")), append(clients[true], connect("app"))
	}
	return func(passwords bool) func(int) error {
		if passwords {
			must.Succeed(b, errorOf(open.AuthEnable(ctx)))
			for _, c := range clients[true] { // it logs in again
				must.Succeed(b, errorOf(c.Get(ctx, keys[0])))
			}
		} else {
			must.Succeed(b, errorOf(root.AuthDisable(ctx)))
		}
		if puts {
			return func(w int) error { return errorOf(clients[passwords][w%connections].Put(ctx, keys[w], value)) }
		}
		return func(w int) error { return errorOf(clients[passwords][w%connections].Get(ctx, keys[w])) }
	}
}

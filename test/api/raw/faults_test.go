//go:build long

package raw

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/manual"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// follower runs the loop of docs/api.md, and sends each request to the next member.
type follower struct {
	t   *testing.T
	dir string
}

// aroundTheLoop defines the commands that the loop calls. reload pauses at the value in the file hold.
const aroundTheLoop = `
members=("$@")
next() { RAW=${members[turn++ % ${#members[@]}]}/v2/raw; }
sleep() { command sleep 0.1; next; }
reload() {
	{ cat app.conf; echo; } >>reloads
	cp app.conf loaded
	while cmp -s app.conf hold; do command sleep 0.05; done
	next
}
next
`

func follow(t *testing.T, endpoints []string) follower {
	loop := strings.Replace(manual.Block(t, "follow-raw"), "waitTimeout=30", "waitTimeout=1", 1)
	f := follower{t, t.TempDir()}
	cmd := exec.Command("bash", append([]string{"-c", aroundTheLoop + loop, "follower"}, endpoints...)...)
	cmd.Dir, cmd.SysProcAttr = f.dir, &syscall.SysProcAttr{Setpgid: true}
	must.Succeed(t, cmd.Start())
	t.Cleanup(func() {
		_ = syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) // with its curl
		_ = cmd.Wait()
	})
	return f
}

func (f follower) loads(value string) {
	f.t.Helper()
	server.Eventually(f.t, "the follower loads "+value, func() error {
		got, err := os.ReadFile(filepath.Join(f.dir, "loaded"))
		if err == nil && string(got) != value {
			err = fmt.Errorf("it has %q", got)
		}
		return err
	})
}

// holdAt writes a value, and keeps the follower away once it has that value and its tag.
func (f follower) holdAt(m *cluster.Member, key, value string) (release func()) {
	hold := filepath.Join(f.dir, "hold")
	must.Succeed(f.t, os.WriteFile(hold, []byte(value), 0o600))
	put(f.t, m, key, value)
	f.loads(value)
	return func() { must.Succeed(f.t, os.Remove(hold)) }
}

// put repeats a write until it is acknowledged, and returns the tag.
func put(t *testing.T, m *cluster.Member, key, value string) (tag string) {
	t.Helper()
	server.Until(t, "a write of "+value, func() bool {
		tag = direct(t, m.Endpoint).send("PUT /v2/raw" + key + " " + value).tag()
		return tag != ""
	})
	return tag
}

func TestAFollowerEndsOnTheLastValue(t *testing.T) {
	need.Test(t, need.Program("curl", "bash"))
	t.Parallel()
	const key = "/app/conf"
	c := cluster.Start(t, cluster.Options{Size: 3})
	f := follow(t, cluster.Endpoints(c.Members()))
	leader, backup := c.AwaitLeader(), filepath.Join(t.TempDir(), "backup")
	put(t, leader, key, "backed up")
	f.loads("backed up")
	server.Pando(t, "--endpoints", leader.Endpoint, "backup", backup)

	for round := range 2 {
		put(t, leader, key, "before a kill")
		killed := leader
		killed.Kill()
		leader = c.AwaitLeader(c.Without(killed)...)
		value := fmt.Sprint("after kill ", round)
		put(t, leader, key, value)
		f.loads(value)
		killed.Start()
	}

	lagging := c.Without(c.AwaitLeader())[0]
	c.Isolate(lagging)
	for round := range len(c.Members()) { // so the follower asks that member too
		value := fmt.Sprint("beside a lagging member ", round)
		put(t, c.Without(lagging)[0], key, value)
		f.loads(value)
	}
	c.Heal()

	leader = c.AwaitLeader()
	c.SameTree()
	release := f.holdAt(leader, key, "before other writes")
	put(t, leader, key, "behind the history")
	writeOthers(t, leader, 2000)
	release()
	f.loads("behind the history")

	release = f.holdAt(leader, key, "lost by the restore")
	c.Restore(backup, "--bump-index", "0")
	release()
	f.loads("backed up")
	put(t, c.AwaitLeader(), key, "last")
	f.loads("last")
}

// writeOthers makes at least n acknowledged writes of another key.
func writeOthers(t *testing.T, m *cluster.Member, n int64) {
	var written atomic.Int64
	var writers sync.WaitGroup
	ctx := server.Context(t)
	for range 20 {
		writers.Go(func() {
			for written.Load() < n && ctx.Err() == nil {
				if direct(t, m.Endpoint).send("PUT /v2/raw/other 1").tag() != "" {
					written.Add(1)
				}
			}
		})
	}
	writers.Wait()
	must.Succeed(t, ctx.Err())
}

func TestWaitsLeaveAMemberThatIsCutOffOrStops(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	proxy := server.Start(t, server.Proxy(c.InitialCluster()))
	preferred := func() *cluster.Member {
		var known struct{ Endpoints []string }
		server.Until(t, "the proxy knows all members", func() bool {
			server.GetJSON(t, proxy.Endpoint+"/v2/config/local/proxy", &known)
			return len(known.Endpoints) == 3
		})
		return c.Members()[slices.Index(cluster.Endpoints(c.Members()), known.Endpoints[0])]
	}
	cut := preferred()
	w, other := direct(t, cut.Endpoint), c.Without(cut)[0]
	c.MoveLeader(other) // or an election might take so long that all members refuse
	old := put(t, cut, "/k", "old")
	ending := []func(int) answer{w.knowing(old).wait("/k"), w.with("Upgrade: nothing").wait("/new")}
	proxied := direct(t, proxy.Endpoint).wait("/new")
	command := getWait(t, cut.Endpoint+","+other.Endpoint, "/new")
	w.awaitWatchers(4)

	c.Isolate(cut)
	for _, ends := range ending {
		if a := ends(503); !strings.Contains(a.body, "no leader") {
			t.Error(a)
		}
	}
	tag := put(t, other, "/k", "new")
	put(t, other, "/new", "news")
	proxied(200)
	command.Exits(t, 0, "news")
	w.want(200, "GET /v2/raw/k?wait=true") // like a plain read
	w.want(503, "GET /v2/raw/new?wait=true")
	w.knowing(tag).want(503, "GET /v2/raw/k?wait=true")

	c.Heal()
	server.Until(t, "the member catches up", func() bool {
		a := w.knowing(tag).send("GET /v2/raw/k")
		if a.status == 200 {
			t.Fatalf("a client that knows %s got %v", tag, a)
		}
		return a.status == 304
	})
	c.AwaitLeader()
	stopping := preferred()
	proxied = direct(t, proxy.Endpoint).wait("/later")
	stopping.Stop()
	put(t, c.Without(stopping)[0], "/later", "1")
	proxied(200)
}

func TestEtcdLacksTheRoute(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	older := server.Start(t, server.Options{Binary: "etcd", Args: []string{"--enable-v2"}})
	server.Put(t, older.Endpoint, "/k", "kept")
	direct(t, older.Endpoint).want(404, "PUT /v2/raw/k lost")
	getWait(t, older.Endpoint, "/k").Exits(t, 0, "kept")
	waiting := getWait(t, older.Endpoint, "/late")
	server.Put(t, older.Endpoint, "/late", "there")
	waiting.Exits(t, 0, "there")
}

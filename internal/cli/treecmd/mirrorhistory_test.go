//go:build long

package treecmd_test

import (
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net/http"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/replica"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// mirrored is a running mirror from /top/from to /to, within one server.
type mirrored struct {
	*testing.T
	space  keyspace.Space
	server *server.Server
	mirror *server.Server
}

// startMirrored runs the lines, and then starts the mirror.
func startMirrored(t *testing.T, v3, prune bool, lines ...string) mirrored {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, lines...)
	mirror := clitest.Launch(t, "mirror", fmt.Sprint("--v3=", v3), fmt.Sprint("--prune=", prune),
		s.Endpoint+"/top/from", s.Endpoint+"/to")
	mirror.AwaitLog(t, " created")
	return mirrored{t, clitest.SpaceOf(t, s, v3, ""), s, mirror}
}

// contents describes each node in dir. A missing directory equals an empty directory.
func (m mirrored) contents(dir string) map[string]string {
	all := map[string]string{}
	l, err := m.space.Read(m.Context(), dir, keyspace.ReadOptions{GetOptions: client.GetOptions{Recursive: true}})
	if keyspace.IsMissing(err) {
		return all
	}
	must.Succeed(m, err)
	for n, err := range l.Sorted {
		must.Succeed(m, err)
		if n.Key != dir || !n.Dir || keyspace.Expires(n) {
			all[strings.TrimPrefix(n.Key, dir)] = fmt.Sprintf("%q dir=%t ttl=%t", n.Value, n.Dir, keyspace.Expires(n))
		}
	}
	return all
}

func (m mirrored) converges() {
	m.Helper()
	server.Await(m, "both sides are the same", server.Patience, func() error {
		want, got := m.contents("/top/from"), m.contents("/to")
		if !maps.Equal(want, got) {
			return fmt.Errorf("the source has %v, the destination %v", want, got)
		}
		return nil
	})
}

// indexOfCopy waits until both sides are the same, and returns when a key was last written.
func (m mirrored) indexOfCopy(key string) uint64 {
	m.converges()
	r, err := m.space.Get(m.Context(), key, client.GetOptions{})
	must.Succeed(m, err)
	return r.Node.ModifiedIndex
}

// writeAtRandom changes the source, a directory above it, or a neighbour with a similar name.
func (m mirrored) writeAtRandom(random *rand.Rand) {
	names := strings.Fields("/top /top/fr /top/from /top/from/a /top/from/b /top/from/a/a /top/from/a/b /top/from/b/a")
	key := names[random.IntN(len(names))]
	o := client.SetOptions{TTL: []time.Duration{0, 0, time.Second, time.Hour}[random.IntN(4)]}
	var err error
	kind := random.IntN(6)
	switch {
	case kind < 2:
		_, err = m.space.Delete(m.Context(), key, client.DeleteOptions{Recursive: true})
	case kind == 2 && !m.space.Flat():
		o.Dir, o.Exist = true, []client.Exist{client.Whatever, client.Present}[random.IntN(2)]
		_, err = m.space.Set(m.Context(), key, "", o)
	default:
		_, err = m.space.Set(m.Context(), key, fmt.Sprint(random.IntN(100)), o)
	}
	if err != nil && !errors.As(err, new(*client.Error)) {
		m.Fatal(err)
	}
}

func TestMirrorConvergesAfterAnyHistory(t *testing.T) {
	t.Parallel()
	for _, v3 := range []bool{false, true} {
		t.Run(fmt.Sprint("v3=", v3), func(t *testing.T) {
			random := rand.New(rand.NewPCG(seeds.Of(t), 0))
			m := startMirrored(t, v3, true, fmt.Sprintf("--v3=%t set /top/from/a 1", v3))
			burst := func() {
				for range 1 + random.IntN(8) {
					m.writeAtRandom(random)
				}
			}
			for range 40 {
				burst()
				clitest.Miss(m.mirror, burst)
				m.converges()
			}
		})
	}
}

func TestMirrorFollowsTheExpiryOfADirectoryAbove(t *testing.T) {
	m := startMirrored(t, false, true, "set /top/from/old 1")
	clitest.Run(t, m.server, "updatedir --ttl 1 /top")
	server.Until(t, "the copy is empty", func() bool { return len(m.contents("/to")) == 0 })
	clitest.Run(t, m.server, "ls /to", "set /top/from/new 1")
	m.converges()
}

func TestMirrorKeepsKeysThatAreImportedAgain(t *testing.T) {
	m := startMirrored(t, false, true, "set /top/from/k 1")
	server.Until(t, "a refill within the mirror's quiet second", func() bool {
		before, comparisons := m.indexOfCopy("/to/k"), strings.Count(m.mirror.Log(), " created")
		_, err := m.space.Delete(t.Context(), "/top/from", client.DeleteOptions{Recursive: true})
		must.Succeed(t, err)
		timing.Hold(500 * time.Millisecond)
		_, err = m.space.Set(t.Context(), "/top/from/k", "1", client.SetOptions{})
		must.Succeed(t, err)
		server.Until(t, "a comparison", func() bool { return strings.Count(m.mirror.Log(), " created") > comparisons })
		return m.indexOfCopy("/to/k") == before
	})
}

// Services register again after the removal, so the source is never quiet. The directory swap comes
// back as a key, which must not hold up the writes after it.
func TestMirrorKeepsCopyingWhileItWaitsToPrune(t *testing.T) {
	m := startMirrored(t, false, true, "mkdir /top/from")
	set := func(name string) {
		_, err := m.space.Set(t.Context(), "/top/from/"+name, "1", client.SetOptions{})
		if err != nil && t.Context().Err() == nil {
			t.Error(err)
		}
	}
	server.Repeat(t, 200*time.Millisecond, func(int) { set("busy") })
	round := 0
	server.Until(t, "a new key arrives before the comparison", func() bool { // a stall looks like quiet
		round++
		swap, fresh := fmt.Sprint("swap", round), fmt.Sprint("new", round)
		set(swap + "/old")
		m.converges()
		comparisons := strings.Count(m.mirror.Log(), "comparing")
		clitest.Miss(m.mirror, func() {
			clitest.Run(t, m.server, "rm -r /top/from")
			set(swap)
			set(fresh)
		})
		server.Until(t, "the new key", func() bool { return m.contents("/to")["/"+fresh] != "" })
		early := strings.Count(m.mirror.Log(), "comparing") == comparisons
		m.converges()
		return early
	})
}

// The test plays a mirror in the opposite direction, which repeats a deployment at the source.
func TestMirrorDoesNotRepeatAnEchoedRemoval(t *testing.T) {
	m := startMirrored(t, false, true, "set /top/from/d/k 1")
	var deployed uint64
	clitest.Miss(m.mirror, func() {
		clitest.Run(t, m.server, "rm -r /to/d", "set /to/d/k 2", "rm -r /top/from/d", "set /top/from/d/k 2")
		deployed = m.indexOfCopy("/to/d/k")
	})
	clitest.Run(t, m.server, "set /top/from/last 1")
	if m.indexOfCopy("/to/d/k") != deployed {
		t.Error("the mirror has removed the new key")
	}
}

func TestMirrorRepeatsOrdinaryRemovalsWithoutComparing(t *testing.T) {
	m := startMirrored(t, false, true, "set /top/from/a/k 1", "set /top/fr/k 1")
	clitest.Miss(m.mirror, func() { clitest.Run(t, m.server, "rm -r /top/from/a", "rm -r /top/fr", "set /top/from/b/k 1") })
	m.converges()
	clitest.Run(t, m.server, "rm -r /top/from/b")
	m.converges()
	if strings.Contains(m.mirror.Log(), "warning") {
		t.Error(m.mirror.Log())
	}
}

func TestMirrorWithoutPruneKeepsADeletedSource(t *testing.T) {
	m := startMirrored(t, false, false, "set /top/from/old 1")
	clitest.Run(t, m.server, "rm -r /top", "set /top/from/new 1")
	server.Until(t, "the copy has both keys", func() bool { return len(m.contents("/to")) == 2 })
}

// The source's directory loses its TTL while the mirror is paused, so only the copy expires.
func TestMirrorRestoresADirectoryThatExpiredTooEarly(t *testing.T) {
	m := startMirrored(t, false, false, "mkdir /top/from")
	timing.Outrun(t, 2*time.Second, func(ttl *timing.Timer) (err error) {
		const dir = "/top/from/d"
		clitest.Run(t, m.server, "set "+dir+"/k 1", fmt.Sprintf("updatedir --ttl %s %s", ttl.Length, dir))
		m.converges()
		clitest.Miss(m.mirror, func() {
			_, _, err = clitest.Try(t, m.server.Endpoint, "updatedir --ttl 0 "+dir)
			server.Until(t, "the copy expires", func() bool { return len(m.contents("/to")) == 0 })
		})
		return err
	})
	m.converges()
}

// The directory comes back without an event of its own, and so must not keep the old TTL.
func TestMirrorDropsTheTTLOfARecreatedDirectory(t *testing.T) {
	for _, removed := range []string{"/top", "/top/from", "/top/from/d"} {
		t.Run(removed, func(t *testing.T) {
			m := startMirrored(t, false, false, "mkdir /top/from")
			clitest.Run(t, m.server, "mkdir --ttl 1h /top/from/d")
			m.converges()
			clitest.Run(t, m.server, "rm -r "+removed, "set /top/from/d/deep/k 1")
			m.converges()
		})
	}
}

// The leftover directory could expire at any moment, so it has to lose its TTL before the key is
// written. A destination may remove it later than its TTL has promised.
func TestReplicaWritesNoKeyIntoALeftoverDirectory(t *testing.T) {
	for name, ttl := range map[string]int64{"in time": 3600, "overdue": 0} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := server.Start(t, server.Options{})
			clitest.Run(t, s, "mkdir --ttl 1h /to/d")
			space := clitest.SpaceOf(t, s, false, "")
			replica := replica.New(space, replica.Mirror{Source: space, From: "/from", To: "/to"})
			end := time.Now().Add(time.Duration(ttl) * time.Second)
			replica.Found(&client.Node{Key: "/to/d", Dir: true, TTL: ttl, Expiration: &end})
			must.Succeed(t, replica.Refresh(t.Context()))

			clitest.Run(t, s, "set /from/d/k 1")
			_, err := replica.Repeat(t.Context(), []keyspace.Write{{Node: &client.Node{Key: "/to/d/k", Value: "1"}}})
			must.Succeed(t, err)
			dir, err := space.Get(t.Context(), "/to/d", client.GetOptions{})
			must.Succeed(t, err)
			if keyspace.Expires(dir.Node) {
				t.Errorf("the key expires with its directory in %d s", dir.Node.TTL)
			}
		})
	}
}

// The directory expires between two of the requests that take its TTL away.
func TestReplicaComparesAgainIfALeftoverDirectoryVanishes(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /from/d/k 1", "mkdir --ttl 1h /to/d")
	source := clitest.SpaceOf(t, s, false, "")
	expiring := &server.Server{Endpoint: clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method == http.MethodGet && r.URL.Path == "/v2/keys/to/d" {
			_, _ = source.Delete(r.Context(), "/to/d", client.DeleteOptions{Recursive: true})
		}
		return false
	})}
	replica := replica.New(clitest.SpaceOf(t, expiring, false, ""), replica.Mirror{Source: source, From: "/from", To: "/to"})
	replica.Found(&client.Node{Key: "/to/d", Dir: true, TTL: 3600})
	_, err := replica.Repeat(t.Context(), []keyspace.Write{{Node: &client.Node{Key: "/to/d/k", Value: "1"}}})
	if !errors.Is(err, keyspace.ErrGap) {
		t.Errorf("got %v, want a gap", err)
	}
}

// The directory was removed at the source before this mirror began.
func TestMirrorDropsTheTTLOfALeftoverDirectory(t *testing.T) {
	m := startMirrored(t, false, false, "mkdir /top/from", "mkdir --ttl 1h /to/d")
	clitest.Run(t, m.server, "set /top/from/d/k 1")
	m.converges()
}

//go:build long

package memorylaw

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

const (
	// leastRounds is the length of a run without PANDO_TEST_MEMORY_TIME.
	leastRounds = 4
	// crowdTime is how long the watchers of a round stay. Hundreds of them slow the writers down.
	crowdTime = 20 * time.Second
)

// member is one of the cluster, with a client of each API.
type member struct {
	*cluster.Member
	v2 *client.Client
	v3 *clientv3.Client
}

// law is a cluster whose members have little memory.
type law struct {
	t       *testing.T
	random  *rand.Rand
	cluster *cluster.Cluster
	members []member
	memory  int // of each member, in bytes
}

func newLaw(t *testing.T, memory int) *law {
	// The quota only spares the disk. The timeouts are for a busy machine.
	flags := []string{"--quota-backend-bytes=1G", "--ttl-grace=0", fmt.Sprint("--request-timeout=", server.Patience.Milliseconds())}
	l := &law{t: t, random: seeds.Rand(t), memory: memory}
	l.cluster = cluster.New(t, cluster.Options{Size: 3, Direct: true, Args: flags})
	for _, m := range l.cluster.Members() {
		program := filepath.Join(t.TempDir(), "pando")
		server.WriteProgram(t, program, fmt.Sprintf("#!/bin/sh\necho $$ >%s && exec %s \"$@\"\n", need.MemoryGroup(t, memory), server.Build(t)))
		m.Become(cluster.Binary{Path: program})
		v2, err := client.New(client.Config{Endpoints: []string{m.Endpoint}, Timeout: server.Patience})
		must.Succeed(t, err)
		l.members = append(l.members, member{m, v2, content.Connect(t, m.Endpoint)})
	}
	l.cluster.StartAll()
	return l
}

func pick[T any](r *rand.Rand, from ...T) T { return from[r.IntN(len(from))] }

// round runs some deeds at once, beside watchers, and then restarts a member.
func (l *law) round(deeds ...deed) {
	ctx, leave := context.WithCancel(l.t.Context())
	defer leave()
	watching, stopWatching := context.WithTimeout(ctx, crowdTime)
	defer stopWatching()
	var watchers, writers sync.WaitGroup
	for _, d := range deeds {
		a := l.newActor(ctx)
		crowd := l.newCrowd(a)
		l.t.Logf("%s: %v; %v", d.name, a, crowd)
		crowd.watch(watching, &watchers)
		writers.Go(func() {
			err := d.do(a)
			l.t.Logf("%s has ended after %d requests: %.150v", d.name, a.requests, err)
		})
	}
	done := server.Repeat(l.t, time.Second, func(int) {
		if l.dead() != nil { // clients would wait for it
			leave()
		}
	})
	writers.Wait()
	done()
	l.checkAlive()
	leave()
	watchers.Wait()

	restarted := pick(l.random, l.members...)
	restarted.Kill()
	restarted.Launch()
	l.checkAlive()
}

func (l *law) dead() *cluster.Member {
	for _, m := range l.members {
		if !m.Running() {
			return m.Member
		}
	}
	return nil
}

// checkAlive waits until each member has applied all entries, and fails if a member ends.
func (l *law) checkAlive() {
	l.t.Helper()
	for _, m := range l.members {
		l.cluster.Await(m.Name+" has caught up", 5*server.Patience, func() error {
			if dead := l.dead(); dead != nil {
				l.t.Fatalf("%v has ended", dead)
			}
			_, err := server.FetchOK(http.DefaultClient, "GET", m.Endpoint+"/v2/keys/?quorum=true", "")
			return err
		})
	}
}

// fullness is the used part of the memory for keys.
func (l *law) fullness() float64 {
	at := l.members[0].Endpoint
	return server.Metric(l.t, at, "pando_key_memory_bytes") / server.Metric(l.t, at, "pando_key_memory_limit_bytes")
}

func TestNoMixOfRequestsEndsAMember(t *testing.T) {
	mib, err := strconv.Atoi(cmp.Or(os.Getenv("PANDO_TEST_MEMORY_MIB"), "128"))
	must.Succeed(t, err)
	duration, err := time.ParseDuration(cmp.Or(os.Getenv("PANDO_TEST_MEMORY_TIME"), "0"))
	must.Succeed(t, err)
	l, end := newLaw(t, mib<<20), time.Now().Add(duration)

	l.round(pick(l.random, fillV2, fillLease), fillV3)
	if fullness := l.fullness(); fullness < 0.5 {
		t.Fatalf("the first round has filled only %.0f %% of the memory for keys", 100*fullness)
	}
	for round := 1; round < leastRounds || time.Now().Before(end); round++ {
		t.Logf("round %d begins with %.0f %% of the memory for keys", round, 100*l.fullness())
		var chosen []deed
		for range 1 + l.random.IntN(3) {
			chosen = append(chosen, pick(l.random, deeds...))
		}
		l.round(chosen...)
	}
}

// Many small keys make each collection slow, and large values make garbage fast. The events and the log
// for a paused member take what is left.
func TestLargeValuesBesideAFullAccount(t *testing.T) {
	need.Full(t)
	const keys, writers = 3, 6 // the bodies of one more writer would be refused
	l := newLaw(t, 128<<20)
	large := strings.Repeat("v", 1_000_000)
	overwrite := func(times int) deed {
		var writer atomic.Int32
		return deed{"overwrite a large value", func(a *actor) (err error) {
			a.member, a.value = l.members[0], large
			key := []string{fmt.Sprint("/large/", writer.Add(1)%keys)}
			for ; err == nil && a.requests < times; a.requests++ {
				err = a.putV2(key, 0)
			}
			if err != nil {
				t.Errorf("a value of the same size is refused: %v", err)
			}
			return err
		}}
	}
	l.round(slices.Repeat([]deed{overwrite(1)}, keys)...)

	a := l.newActor(t.Context())
	a.padding, a.value = strings.Repeat("n", 200), ""
	t.Log(fillV3.do(a))
	a.padding, a.value, a.perRequest = "", large[:1000], 128
	t.Log(a.repeat(func(keys []string) error { return a.putV2(keys, 0) }))

	steady := slices.Repeat([]deed{overwrite(25)}, writers)
	l.round(steady...)
	l.cluster.MoveLeader(l.members[0].Member)
	l.round(append(steady, deed{"pause a follower", func(*actor) error {
		l.members[2].Pause()
		timing.Hold(4 * time.Second)
		l.members[2].Resume()
		return nil
	}})...)
}

// Each deleted key takes more memory until it is compacted, and the compaction of short keys takes long.
func TestDeletingAllKeysOfAFullAccount(t *testing.T) {
	need.Full(t)
	l := newLaw(t, 256<<20)
	a := l.newActor(t.Context())
	a.dir, a.padding, a.value, a.perRequest = "/v3", "", "", 128
	t.Log(fillV3.do(a))
	a.dir, a.value = "/v2", strings.Repeat("v", 1000)
	t.Log(a.repeat(func(keys []string) error { return a.putV2(keys, 0) }))
	must.Succeed(t, a.run("rm", "--v3", "-r", "/v3"))
	l.checkAlive()
}

// A member that catches up by a snapshot holds v2's keys twice, which a full account has no room for. The
// manual advises replacing such a member.
func TestAMemberOfAFullClusterCanBeReplaced(t *testing.T) {
	need.Full(t)
	l := newLaw(t, 128<<20)
	a := l.newActor(t.Context())
	a.member, a.dir, a.padding, a.value, a.perRequest = l.members[0], "/v2", "", strings.Repeat("v", 1000), 128
	fillTree := func() { t.Log(a.repeat(func(keys []string) error { return a.putV2(keys, 0) })) }
	fillTree()
	inV3 := *a
	inV3.dir, inV3.padding, inV3.value = "/v3", strings.Repeat("n", 200), ""
	t.Log(fillV3.do(&inV3))

	late := l.members[2]
	l.cluster.MoveLeader(l.members[0].Member)
	late.Stop()
	fillTree()
	server.Pando(t, "rejoin", l.members[0].PeerURL, "--data-dir", late.Dir)
	late.Launch()
	l.checkAlive()
}

//go:build long

package repair

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"os"
	"reflect"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

func TestEachCause(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3, "--snapshot-count=5")
	for i, row := range []struct {
		cause string
		spoil func(m *cluster.Member)
	}{
		{"empty", (*cluster.Member).Wipe},
		{"log", func(m *cluster.Member) { remove(t, m.Dir+"/member/wal") }},
		{"database", func(m *cluster.Member) { remove(t, m.Dir+"/member/snap/db") }},
		{"log", func(m *cluster.Member) { server.Flip(t, m.Dir+"/member/snap/*.snap", value) }},
		{"database", func(m *cluster.Member) { must.Succeed(t, os.Truncate(m.Dir+"/member/snap/db", 9000)) }},
		{"quarantine", func(m *cluster.Member) { server.Flip(t, m.Dir+"/member/snap/db", value) }},
		{"rollback", func(m *cluster.Member) { rollBack(t, c, m) }},
	} {
		m := all[i%len(all)]
		t.Logf("%v: %s", m, row.cause)
		for range 20 {
			m.MustPut("/filler", "")
		}
		for _, other := range all { // so that the successor gets a snapshot
			other.Stop()
			other.Start()
		}
		m.Stop()
		must.Succeed(t, os.RemoveAll(m.Dir+"/member.damaged"))
		row.spoil(m)
		m.Launch()
		says(t, m, "/metrics", "", 200, `pando_repairs_total\{cause="`+row.cause+`"\} [1-9]`)
		m.AwaitLog(repaired)
		whole(t, c)
	}
	c.SameTree()
}

// rollBack lets a stopped member acknowledge a write, and forget it.
func rollBack(t *testing.T, c *cluster.Cluster, m *cluster.Member) {
	earlier := t.TempDir() + "/copy"
	must.Succeed(t, os.CopyFS(earlier, os.DirFS(m.Dir)))
	c.AwaitLeader(c.Without(m)...)
	m.Start()
	m.MustPut("/later", value)
	m.Stop()
	must.Succeed(t, errors.Join(os.RemoveAll(m.Dir), os.Rename(earlier, m.Dir)))
}

// Two members have a write, and one of them forgets it while all are down. The other two would be a quorum.
func TestRollbackWhileAllAreDown(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	all[1].Stop()
	earlier := t.TempDir() + "/copy"
	must.Succeed(t, os.CopyFS(earlier, os.DirFS(all[1].Dir)))
	all[2].Stop()
	all[1].Start()
	all[1].MustPut("/later", value)
	all[0].Kill()
	all[1].Kill()
	must.Succeed(t, errors.Join(os.RemoveAll(all[1].Dir), os.Rename(earlier, all[1].Dir)))
	all[0].Launch("--election-timeout=2500") // it campaigns last
	says(t, all[0], "/livez", "", 200, "ok")
	all[1].Launch()
	all[2].Launch()
	says(t, all[2], "/v2/keys/later?quorum=true", "", 200, value)
	whole(t, c)
}

func TestNothingChangesWithoutAQuorum(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m := all[0]
	m.Stop()
	all[1].Stop()
	flipLog(t, m.Dir)
	before := server.Checksums(t, m.Dir)
	m.Launch()
	waits(t, m, all[1].PeerURL+" does not answer")
	if after := server.Checksums(t, m.Dir); !maps.Equal(before, after) {
		t.Errorf("%v became %v", before, after)
	}
	all[1].Launch("--repair=false")
	m.AwaitLog(repaired)
	whole(t, c)
}

func TestQuarantinedMemberVotesUntilItCanBeSpared(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m := all[0]
	m.Stop()
	server.Flip(t, m.Dir+"/member/snap/db", value)
	m.Launch("--repair=false")
	m.AwaitLog("With --repair")
	m.Stop()
	all[1].Stop()
	m.Launch()
	m.AwaitLog("Missing: [" + all[1].Name)
	all[2].MustPut("/with", "its vote")
	all[1].Launch()
	m.AwaitLog("this member is quarantined\"}")
	m.AwaitLog(repaired)
	whole(t, c)
}

// damageMajority lets the first member miss writes, and damages the databases of the others. Their
// stop writes a snapshot, because of the transaction.
func damageMajority(t *testing.T, all []*cluster.Member, missed int) {
	all[0].Stop()
	var writers sync.WaitGroup
	for range 50 {
		writers.Go(func() {
			kept := keys.New(all[1].Endpoint, 1)
			defer kept.Close()
			for range missed / 50 {
				if a, err := kept.Do(t.Context(), "PUT", keys.Path("/filler"), keys.Form("value", "")); err != nil || !a.OK() {
					t.Errorf("%v, %v", a, err)
					return
				}
			}
		})
	}
	writers.Wait()
	says(t, all[1], "/v2/txn", `{"ops":[{"method":"PUT","key":"/later","value":"missed"}]}`, 200, "")
	says(t, all[2], "/v2/keys/later", "", 200, "missed")
	for _, m := range all[1:] {
		m.Stop()
		server.Flip(t, m.Dir+"/member/snap/db", value)
	}
}

func TestSoundMemberIsBehind(t *testing.T) {
	t.Parallel()
	for _, known := range []bool{false, true} {
		t.Run(fmt.Sprint("quarantined before the election: ", known), func(t *testing.T) {
			c, all := start(t, 3)
			damageMajority(t, all, 50)
			for _, m := range all[1:] {
				if m.Launch(); known {
					m.AwaitLog("alarm CORRUPT")
				}
			}
			all[0].Launch()
			all[1].AwaitLog(repaired)
			all[2].AwaitLog(repaired)
			whole(t, c)
			says(t, all[1], "/v2/keys/later", "", 200, "missed")
		})
	}
}

func TestSoundMemberIsTooFarBehind(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	damageMajority(t, all, 5100)
	c.LaunchAll()
	for _, m := range all {
		m.AwaitLog("run `pando recover` on " + all[0].Name)
		if n := strings.Count(m.Log(), "snapshot not written"); n > 10 {
			t.Errorf("%v has tried %d snapshots", m, n)
		}
	}
	c.StopAll()
	all[0].Launch("--force-new-cluster")
	says(t, all[0], "/v3/kv/range", `{"key":"aw=="}`, 200, inBase64)
}

func TestRollbackToBeforeARepair(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m, earlier := all[0], t.TempDir()+"/copy"
	m.Stop()
	must.Succeed(t, os.CopyFS(earlier, os.DirFS(m.Dir)))
	goBack := func() { must.Succeed(t, errors.Join(os.RemoveAll(m.Dir), os.CopyFS(m.Dir, os.DirFS(earlier)))) }
	for i, spoil := range []func(){m.Wipe, goBack, goBack} {
		spoil()
		m.Launch()
		says(t, m, "/metrics", "", 200, `pando_repairs_total\{cause="`+[]string{"empty", "rollback", "rollback"}[i]+`"\} 1`)
		whole(t, c)
		m.Stop()
	}
	c.Remove(m, all[1])
	says(t, all[1], "/v3/cluster/member/add", `{"peerURLs":["`+m.PeerURL+`"]}`, 200, "")
	goBack()
	m.Launch()
	must.Succeed(t, m.Wait(cluster.Patience))
	m.AwaitLog("permanently removed")
}

func TestDamagedMemberMoves(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 3)
	all[0].Pando(t, "set", "/k", value)
	m, clone := all[1], all[1].Options
	m.AwaitVoters(t, 3, 3)
	must.Succeed(t, m.Stop())
	clone.Dir, clone.Client = t.TempDir()+"/copy", server.FreeAddr(t)
	must.Succeed(t, os.CopyFS(clone.Dir, os.DirFS(m.Dir)))
	remove(t, m.Dir+"/member/wal")
	m.Options.Peer = server.FreeAddr(t)
	expired := all[0].Token(t, "--ttl", "1s")
	timing.Hold(2 * time.Second)
	for text, flags := range map[string][]string{"a new token": {}, "does not let it move": {"--join", expired}} {
		m.Options.Bootstrap = flags
		m.Restart(t)
		m.AwaitLog(t, text)
		must.Succeed(t, m.Stop())
	}
	m.Options.Bootstrap = []string{"--join", all[0].Token(t)}
	m.Restart(t)
	m.AwaitLog(t, repaired)
	m.Await(t)
	m.AwaitVoters(t, 3, 3)

	managed.Launch(t, clone).AwaitLog(t, "to add this machine again, run `pando rejoin`")
	if got := m.Pando(t, "get", "/k"); got != value+"\n" {
		t.Errorf("got %q", got)
	}
	remove(t, m.Dir+"/member.damaged/snap/db")
}

func TestTwoOfFive(t *testing.T) {
	t.Parallel()
	c, all := start(t, 5)
	all[0].Kill()
	all[1].Kill()
	all[0].Wipe()
	flipLog(t, all[1].Dir)
	all[0].Launch()
	all[1].Launch()
	all[0].AwaitLog(repaired)
	all[1].AwaitLog(repaired)
	whole(t, c)
}

func TestStandbyWithALogOfItsOwn(t *testing.T) {
	t.Parallel()
	c, all := start(t, 1)
	m, logDir := c.Spare(), t.TempDir()
	says(t, all[0], "/v3/cluster/member/add", `{"isLearner":true,"peerURLs":["`+m.PeerURL+`"]}`, 200, "")
	c.Added(m)
	m.Launch("--wal-dir", logDir, "--repair=false")
	m.AwaitLog("published")
	all[0].MustPut("/later", value)
	says(t, m, "/v2/keys/later", "", 200, value)
	m.Stop()
	refused(t, m, "Start with --wal-dir")
	server.Flip(t, logDir+"/*.wal", value)
	m.Launch("--wal-dir", logDir)
	m.AwaitLog(repaired)
	m.AwaitLog("published")
	says(t, m, "/readyz", "", 503, "learner")
	remove(t, logDir+"/member.damaged/*.wal")

	all[0].Stop()
	flipLog(t, all[0].Dir)
	refused(t, all[0], "only voter")
}

func TestWhatIsNotRepaired(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m := all[0]
	m.Stop()
	_, strangers := start(t, 1)
	strangers[0].Stop()
	flipLog(t, strangers[0].Dir)
	refused(t, strangers[0], "no other member is known")
	refused(t, m, "another cluster", "--data-dir", strangers[0].Dir)

	flipLog(t, m.Dir)
	all[1].Stop()
	older := t.TempDir() + "/pando" // 1.0.0 lacks the flag --repair
	server.WriteProgram(t, older, "#!/bin/bash\nexec "+server.Release(t, "1.0.0")+` "${@/--repair/--enable-v2}"`)
	all[1].Become(cluster.Binary{Path: older})
	all[1].Start()
	refused(t, m, "earlier release")
	refused(t, m, "already been bootstrapped", "--data-dir", t.TempDir())
	m.AwaitLog("--repair does not apply: " + all[1].PeerURL + " runs etcd or an earlier release")
	all[1].Stop()
	all[1].Become(cluster.Binary{})
	all[1].Start()

	c.Remove(m, all[1])
	refused(t, m, "it was removed")
	m.Wipe()
	refused(t, m, "no such member")
}

// Neither a stranger nor a second machine with the same flags gets the place of a member.
func TestOnlyTheMemberItselfCanAsk(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3)
	m, before := all[0], all[1].List()
	for _, step := range []func(){func() {}, m.Stop} {
		step()
		leader := c.Settle()
		body := fmt.Sprintf(`{"new":7,"name":%q,"peerURLs":[%q],"voting":true}`, m.Name, m.PeerURL)
		_, answer := server.Post(t, "http://"+leader.PeerAddress()+"/pando/repair", body)
		if !strings.Contains(answer, "does not reach") {
			t.Errorf("a stranger is told %s", answer)
		}
	}
	m.Launch("--data-dir", t.TempDir(), "--listen-peer-urls", "http://"+server.FreeAddr(t))
	waits(t, m, "does not reach this process")
	if after := all[1].List(); !reflect.DeepEqual(before, after) {
		t.Errorf("%v became %v", before, after)
	}
}

func TestSelfManagedNeedsNoToken(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 3)
	all[0].Pando(t, "set", "/k", value)
	for i, spoil := range []func(m *managed.Member){
		func(m *managed.Member) { flipLog(t, m.Dir) },
		func(m *managed.Member) { remove(t, m.Dir+"/member"); m.Options.Bootstrap = []string{} },
		func(m *managed.Member) { remove(t, m.Dir); m.Options.Bootstrap = []string{"--join", all[0].Token(t)} },
		func(m *managed.Member) { remove(t, m.Dir+"/member") },
	} {
		m := all[i%len(all)]
		m.AwaitVoters(t, 3, 3)
		must.Succeed(t, m.Stop())
		spoil(m)
		m.Restart(t)
		m.AwaitLog(t, repaired)
		m.Await(t)
		if got := m.Pando(t, "get", "/k"); got != value+"\n" {
			t.Fatalf("step %d: got %q", i, got)
		}
	}
}

// BenchmarkRepair is the time from the start of an emptied member until it votes again, with
// 100,000 keys in each API.
func BenchmarkRepair(b *testing.B) {
	c, all := start(b, 3)
	for batch := range 1000 {
		var v2, v3 []string
		for i := range 100 {
			key := fmt.Sprintf("/%d/%d", batch, i)
			v2 = append(v2, fmt.Sprintf(`{"method":"PUT","key":%q,"value":%q}`, key, value))
			v3 = append(v3, fmt.Sprintf(`{"request_put":{"key":%q,"value":%q}}`, base64.StdEncoding.EncodeToString([]byte(key)), inBase64))
		}
		says(b, all[0], "/v2/txn", `{"ops":[`+strings.Join(v2, ",")+`]}`, 200, "")
		says(b, all[0], "/v3/kv/txn", `{"success":[`+strings.Join(v3, ",")+`]}`, 200, "")
	}
	for b.Loop() {
		all[0].Kill()
		all[0].Wipe()
		all[0].Launch()
		whole(b, c)
	}
}

func TestNewMemberReportsNoEarlyRevision(t *testing.T) {
	t.Parallel()
	c, all := start(t, 3, "--repair=false")
	m := c.Add(all[0])
	for _, other := range all {
		c.Delay(other, m, 100*time.Millisecond)
	}
	m.Launch("--election-timeout=20000") // it does not give up on the leader
	server.Until(t, "a status", func() bool {
		r, err := m.Request(cluster.Request, "POST", "/v3/maintenance/status", "{}")
		answered := err == nil && r.Status == 200
		if answered && !strings.Contains(string(r.Body), `"revision":"2"`) {
			t.Errorf("got %v", r)
		}
		return answered
	})
}

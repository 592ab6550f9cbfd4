//go:build long

package heavy

import (
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/internal/backup/offsite"
	"pando/test/harness/bucket"
	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// filled starts a server, and writes until its first snapshot has been written and the second waits.
func filled(t *testing.T, args ...string) (*server.Server, *writes) {
	t.Helper()
	s, w := server.Start(t, server.Options{Args: slices.Concat(flags, args)}), &writes{}
	w.add(t, s.Endpoint, untilWritten)
	awaitLightSnapshots(t, s.Dir, 1)
	return s, w
}

func restart(t *testing.T, s *server.Server) *server.Server {
	t.Helper()
	s.Kill()
	return server.Start(t, server.Options{Dir: s.Dir, Args: flags})
}

func TestHistorySurvivesAKillAndADamagedSnapshot(t *testing.T) {
	s, w := filled(t)
	s = restart(t, s)
	w.expectHistory(t, s.Endpoint)

	w.add(t, s.Endpoint, history+50)
	newest := awaitLightSnapshots(t, s.Dir, 2)
	s.Kill()
	must.Succeed(t, os.Truncate(newest, 100))
	s = restart(t, s)
	s.Said(t, "set aside a snapshot that cannot be read")
	w.expectHistory(t, s.Endpoint)
}

// The v3 database is ahead of a late snapshot, so the start replays v3's writes from their records.
func TestHistoryOfASharedDirectorySurvivesAKill(t *testing.T) {
	s, w := server.Start(t, server.Options{Args: flags}), &writes{}
	server.Pando(t, "--endpoints", s.Endpoint, "share", "/dir")
	v3 := content.Connect(t, s.Endpoint)
	for w.count < untilWritten {
		w.add(t, s.Endpoint, 100)
		_, err := v3.Put(server.Context(t), "/dir/0", value(-w.count))
		must.Succeed(t, err)
		w.note(server.Do(t, s.Endpoint, "GET", "/v2/keys/dir/0").Node.ModifiedIndex, -w.count)
	}
	awaitLightSnapshots(t, s.Dir, 1)
	s = restart(t, s)
	w.expectHistory(t, s.Endpoint)
	got, err := content.Connect(t, s.Endpoint).Get(server.Context(t), "/dir/0")
	must.Succeed(t, err)
	if len(got.Kvs) != 1 || string(got.Kvs[0].Value) != value(-w.count) {
		t.Errorf("v3 has %.100v", got.Kvs)
	}
}

// A restarted leader has only the log after its snapshot in memory. So the follower gets that snapshot,
// which lacks the events, and then the log.
func TestReturningFollowerGetsTheHistory(t *testing.T) {
	c, w := cluster.Start(t, cluster.Options{Size: 3, Direct: true, Args: flags}), &writes{}
	leader := c.AwaitLeader()
	away := c.Without(leader)[0]
	away.Kill()
	w.add(t, leader.Endpoint, untilWritten)
	others := c.Without(away)
	for _, m := range others {
		awaitLightSnapshots(t, m.Dir, 1)
		m.Kill()
	}
	for _, m := range others {
		m.Launch()
	}
	c.AwaitReady(others...)
	away.Start()
	away.AwaitLog("installed a snapshot")
	c.Settle()
	w.expectHistory(t, away.Endpoint)
}

// restored starts a server from a backup, with the smallest jump of its indexes.
func restored(t *testing.T, source ...string) *server.Server {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "data")
	server.Pando(t, append([]string{"restore", "--data-dir", dir, "--bump-index=0"}, source...)...)
	return server.Start(t, server.Options{Dir: dir, Args: flags})
}

func TestHistorySurvivesARestoreFromAFile(t *testing.T) {
	s, w := filled(t)
	file := filepath.Join(t.TempDir(), "backup")
	server.Pando(t, "--endpoints", s.Endpoint, "--timeout=1m", "backup", file)
	s.Kill()
	w.expectHistory(t, restored(t, file).Endpoint)
}

func awaitUpload(t *testing.T, s *server.Server) {
	t.Helper()
	now := float64(time.Now().UnixMicro()) / 1e6
	server.Until(t, "an upload", func() bool {
		return server.Metric(t, s.Endpoint, "pando_offsite_last_success_timestamp_seconds") > now
	})
}

// The first chain has the events in its log. The chain after the restart has them in its base, although
// the member's own snapshot lacks them. Only a restore without a jump can show the events.
func TestBucketHoldsTheHistory(t *testing.T) {
	b := bucket.Start(t)
	s, w := filled(t, b.Flags()...)
	held, err := offsite.Open(b.URL, b.Key)
	must.Succeed(t, err)
	expectHistory := func() (chain string) {
		awaitUpload(t, s)
		s.Kill()
		state, err := held.Fetch(t.Context(), time.Time{}, t.TempDir())
		must.Succeed(t, err)
		w.expectHistory(t, restored(t, state.File).Endpoint)
		return state.Chain
	}
	first := expectHistory()
	s = server.Start(t, server.Options{Dir: s.Dir, Args: b.Flags(flags...)})
	if second := expectHistory(); second == first {
		t.Errorf("the restart has begun no chain after %s", first)
	}
}

// A bucket may lack the last writes, so the indexes always jump, and every watcher has to read again.
// That includes a watcher that is behind: it may have seen a lost write in a read.
func TestRestoreFromABucketRefusesOldWatchers(t *testing.T) {
	b := bucket.Start(t)
	s, w := filled(t, b.Flags()...)
	_, err := content.Connect(t, s.Endpoint).Put(server.Context(t), "k", "etcd needs a database beside a snapshot")
	must.Succeed(t, err)
	awaitUpload(t, s)
	const all = "/v2/keys/dir?sorted=true"
	want := server.Do(t, s.Endpoint, "GET", all).Node
	s.Kill()
	s = restored(t, b.URL, "--backup-key", b.Key)
	expect := func(t *testing.T, endpoint string) {
		read := server.Do(t, endpoint, "GET", all)
		if len(want.Nodes) == 0 || !reflect.DeepEqual(read.Node, want) {
			t.Errorf("the keys are %.100v, want %.100v", read.Node, want)
		}
		watch := func(index uint64) string {
			return fmt.Sprint("/v2/keys/dir?wait=true&recursive=true&waitIndex=", index)
		}
		written := server.Put(t, endpoint, "/dir/new", "").Node.ModifiedIndex
		for _, index := range []uint64{w.last - history/2, w.last, w.last + 1, w.last + 1_000_000} {
			if a := server.Do(t, endpoint, "GET", watch(index)); a.ErrorCode != 401 {
				t.Errorf("a watch at index %d of %d gets %.200v", index, w.last, a)
			}
		}
		if a := server.Do(t, endpoint, "GET", watch(read.Index+1)); !a.OK() || a.Node.ModifiedIndex != written {
			t.Errorf("a watch after a new read gets %.200v", a)
		}
	}
	must.Succeed(t, s.Stop())
	onCopies(t, s.Dir, expect)
	expect(t, server.Start(t, server.Options{Dir: s.Dir}).Endpoint)
}

// onCopies checks etcd and the last release, each on its own copy of a data directory.
func onCopies(t *testing.T, dir string, check func(t *testing.T, endpoint string)) {
	for name, binary := range map[string]func(testing.TB) string{
		"etcd": func(t testing.TB) string {
			const etcd = "/usr/bin/etcd"
			need.Test(t, need.Program(etcd))
			return etcd
		},
		"last release": server.LastRelease,
	} {
		t.Run(name, func(t *testing.T) {
			o := server.Options{Binary: binary(t), Dir: filepath.Join(t.TempDir(), "data"), Args: []string{"--enable-v2"}}
			must.Succeed(t, os.CopyFS(o.Dir, os.DirFS(dir)))
			check(t, server.Start(t, o).Endpoint)
		})
	}
}

func TestEtcdAndTheLastReleaseRebuildTheHistory(t *testing.T) {
	s, w := server.Start(t, server.Options{Args: flags}), &writes{}
	_, err := content.Connect(t, s.Endpoint).Put(server.Context(t), "k", "etcd needs a database beside a snapshot")
	must.Succeed(t, err)
	w.add(t, s.Endpoint, untilWritten)
	awaitLightSnapshots(t, s.Dir, 1)
	must.Succeed(t, s.Stop())
	onCopies(t, s.Dir, w.expectHistory)
}

// The waiting image would keep the deleted values in memory, however long nothing else is written.
func TestDeletionOfALargeDirectoryEndsTheWait(t *testing.T) {
	const large, keys = 1_000_000, 30
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count=30", "--event-history-bytes=20000000", "--memory-limit=2048"}})
	for i := range keys {
		server.Put(t, s.Endpoint, fmt.Sprint("/dir/", i), strings.Repeat("v", large))
	}
	if names, _ := filepath.Glob(filepath.Join(s.Dir, "member", "snap", "*.snap")); len(names) > 0 {
		t.Fatalf("%s did not wait", names)
	}
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/dir?recursive=true")
	s.AwaitLog(t, "snapshot written")
}

// Refused writes go through the log, and replace no events. The memory would allow 512 MiB of log.
func TestWritesWithoutEventsEndTheWait(t *testing.T) {
	s := server.Start(t, server.Options{Args: []string{"--memory-limit=8192", "--request-timeout=1m"}})
	large := strings.Repeat("v", 1_000_000)
	for range 10 {
		server.Put(t, s.Endpoint, "/big", large)
	}
	c := keys.New(s.Endpoint, 1)
	defer c.Close()
	for range 60 {
		a, err := c.Do(t.Context(), "PUT", keys.Path("/big", "prevExist", "false"), keys.Form("value", large))
		if err != nil || a.OK() {
			t.Fatalf("%.200v, %v; want a refusal", a, err)
		}
	}
	s.AwaitLog(t, "snapshot written")
}

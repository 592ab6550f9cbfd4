//go:build long

package fault

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"net/http"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

const scrubOften = "--scrub-every=20ms"

func databaseOf(s *server.Server) string { return filepath.Join(s.Dir, "member", "snap", "db") }

func killAndRestart(t *testing.T, s *server.Server, args ...string) *server.Server {
	t.Helper()
	s.Kill()
	return restart(t, s, args...)
}

// awaitScrub waits for a scrub that begins after the call.
func awaitScrub(t *testing.T, s *server.Server) {
	t.Helper()
	server.AwaitRound(t, s.Endpoint, "pando_scrub_completed_timestamp_seconds")
}

func noAlarm(t *testing.T, s *server.Server) {
	t.Helper()
	if awaitScrub(t, s); strings.Contains(s.Log(), "damaged") {
		t.Fatal("a false alarm")
	}
}

// flipIn changes a bit wherever a file has a text.
func flipIn(t *testing.T, file, text string) {
	var found [][]int
	server.Until(t, "the file has "+text, func() bool {
		found = regexp.MustCompile(text).FindAllIndex(must.Read(t, file), -1)
		return found != nil
	})
	for _, at := range found {
		overwrite(t, file, int64(at[0]), []byte{text[0] ^ 1})
	}
}

// command runs the program, which has to fail with a text, or to succeed if that is "".
func command(t *testing.T, failure string, args ...string) {
	t.Helper()
	out, status := server.TryPando(t, args...)
	if (status == 0) != (failure == "") || !strings.Contains(out, failure) {
		t.Fatalf("%v: status %d: %s", args, status, out)
	}
}

func TestScrubHeals(t *testing.T) {
	for name, damage := range map[string]func(t *testing.T, log, snapshot, db string){
		"flipped log":       func(t *testing.T, log, _, _ string) { flipIn(t, log, "precious") },
		"flipped filler":    func(t *testing.T, log, _, _ string) { flip(t, log, end(t, log)+1) },
		"truncated log":     func(t *testing.T, log, _, _ string) { truncate(t, log, 700) },
		"zeroed log":        func(t *testing.T, log, _, _ string) { blank(t, log, 0) },
		"emptied directory": func(t *testing.T, log, _, _ string) { must.Run(t, "find", filepath.Dir(log), "-type", "f", "-delete") },
		"flipped snapshot":  func(t *testing.T, _, snapshot, _ string) { flip(t, snapshot, 100) },
		"deleted snapshot":  func(t *testing.T, _, snapshot, _ string) { must.Run(t, "rm", snapshot) },
		"deleted database":  func(t *testing.T, _, _, db string) { must.Run(t, "rm", db) },
		"database that differs from its map": func(t *testing.T, _, _, db string) {
			create(t, db+".bad", bytes.ReplaceAll(must.Read(t, db), []byte("vvvv"), []byte("vvvw")))
			must.Run(t, "mv", db+".bad", db)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s, c := server.Start(t, server.Options{Args: []string{"--snapshot-count=10"}}), content{}
			connect(t, s).load(1, 100)
			c.fill(t, s, 20)
			s.AwaitLog(t, "snapshot written")
			s = killAndRestart(t, s, scrubOften)
			index := c.put(t, s, "/last", "precious")
			noAlarm(t, s)
			damage(t, newestLog(t, s.Dir), newest(t, filepath.Join(s.Dir, "member", "snap", "*.snap")), databaseOf(s))
			s.AwaitLog(t, "has found a damaged file", "healed the damage")
			part := `{part="log"}`
			if strings.Contains(name, "database") {
				part = `{part="database"}`
			}
			healed := server.Metric(t, s.Endpoint, "pando_scrub_healed_total"+part)
			damaged := server.Metric(t, s.Endpoint, "pando_damaged"+part)
			if healed != 1 || damaged != 0 {
				t.Errorf("%v parts are healed, and %v are damaged", healed, damaged)
			}
			if next := c.put(t, s, "/after", "1"); next != index+1 {
				t.Errorf("index %d follows %d", next, index)
			}
			for _, binary := range []string{server.Build(t), server.LastRelease(t)} {
				s.Kill()
				s = server.Start(t, server.Options{Dir: s.Dir, Binary: binary})
				c.served(t, s, index)
				connect(t, s).has("a/", 100)
			}
		})
	}
}

func TestLoneServerNoticesAFlippedValue(t *testing.T) {
	for _, by := range []string{"start", "scrub", "backup"} {
		t.Run(by, func(t *testing.T) {
			t.Parallel()
			backups, file := t.TempDir(), filepath.Join(t.TempDir(), "backup")
			scheduled := []string{"--backup-dir", backups, "--backup-every=50ms", "--backup-keep=1"}
			s, v2 := server.Start(t, server.Options{}), content{}
			c := connect(t, s)
			c.must(c.Put(c.ctx, "/d/k", "precious"))
			c.load(1, 100)
			s = killAndRestart(t, s, scheduled...)
			s.AwaitLog(t, "wrote a backup")
			s.Kill()
			good := backupsIn(backups)
			switch by {
			case "start":
				flipIn(t, databaseOf(s), "precious")
				s = killAndRestart(t, s)
			case "scrub":
				s = killAndRestart(t, s, scrubOften)
				flipIn(t, databaseOf(s), "precious")
			case "backup":
				s = killAndRestart(t, s)
				flipIn(t, databaseOf(s), "precious")
				command(t, "is damaged", "--endpoints", s.Endpoint, "backup", file)
			}
			s.AwaitLog(t, "alarm CORRUPT")
			servesOnlyV2(t, s, v2)
			s = killAndRestart(t, s, scheduled...)
			servesOnlyV2(t, s, v2)
			keepsBackups := func() {
				server.Until(t, "a scheduled backup fails", func() bool { return server.Metric(t, s.Endpoint, "pando_backup_failures_total") != 0 })
				if now := backupsIn(backups); !slices.Equal(now, good) {
					t.Errorf("the backups %v have become %v", good, now)
				}
			}
			keepsBackups()

			s = killAndRestart(t, s, append(scheduled, "--experimental-initial-corrupt-check=false", "--scrub-every", "0")...)
			keepsBackups()
			connect(t, s).has("/d/k", 1)
			command(t, "", "--endpoints", s.Endpoint, "backup", file)
			restored := filepath.Join(t.TempDir(), "restored")
			command(t, "--skip-hash-check", "restore", file, "--data-dir", restored)
			command(t, "", "restore", file, "--data-dir", restored, "--skip-hash-check")
			s = server.Start(t, server.Options{Dir: restored, Args: []string{scrubOften}})
			connect(t, s).has("a/", 100)
			noAlarm(t, s)
		})
	}
}

func servesOnlyV2(t *testing.T, s *server.Server, v2 content) {
	t.Helper()
	c := connect(t, s)
	if r, err := c.Get(c.ctx, "/d/k", clientv3.WithSerializable()); !strings.Contains(fmt.Sprint(err), "v3 database is damaged") {
		t.Fatalf("a range gives %v, %v", r, err)
	}
	if r, err := c.AlarmList(c.ctx); err != nil || len(r.Alarms) != 1 || server.Metric(t, s.Endpoint, `pando_damaged{part="database"}`) != 1 {
		t.Errorf("the alarms are %v, %v, or the metric is wrong", r, err)
	}
	v2.served(t, s, v2.fill(t, s, 3))
	server.AwaitAnswer(t, s.Endpoint+"/health", http.StatusServiceUnavailable, "")
	server.AwaitAnswer(t, s.Endpoint+"/health?exclude=CORRUPT", http.StatusOK, "")
	command(t, "is damaged", "--endpoints", s.Endpoint, "backup", filepath.Join(t.TempDir(), "file"))
	command(t, "is damaged", "--endpoints", s.Endpoint, "share", "/d")
	command(t, "is damaged", "backup", "--data-dir", s.Dir, "--backup-dir", filepath.Join(t.TempDir(), "copy"))
}

// churn writes in every way once, and returns the first error.
func (c v3Client) churn(s *server.Server) error {
	lease, err := c.Grant(c.ctx, 100)
	if err != nil {
		return err
	}
	put, err := c.Put(c.ctx, fmt.Sprint("/shared/", rand.IntN(20)), strings.Repeat("v", rand.IntN(200_000)), clientv3.WithLease(lease.ID))
	if err == nil && put.Header.Revision%3 == 0 {
		_, err = c.Revoke(c.ctx, lease.ID)
	}
	if err == nil {
		_, err = c.Compact(c.ctx, put.Header.Revision)
	}
	if err == nil && put.Header.Revision%4 == 0 {
		_, err = c.Defragment(c.ctx, s.Endpoint)
	}
	return err
}

func TestNoFalseAlarmAfterKills(t *testing.T) {
	t.Parallel()
	args := []string{scrubOften, "--snapshot-count=20", "--max-wals=1", "--max-snapshots=1"}
	s := server.Start(t, server.Options{Args: args})
	command(t, "", "--endpoints", s.Endpoint, "share", "/shared")
	for range 10 {
		c := connect(t, s)
		c.must(nil, c.churn(s))
		var writer sync.WaitGroup
		writer.Go(func() {
			for c.churn(s) == nil {
			}
		})
		noAlarm(t, s)
		s.Kill()
		c.Close()
		writer.Wait()
		s = killAndRestart(t, s, args...)
	}
}

// TestNoFalseAlarmAfterOthers: etcd knows nothing of the checksums, and 3.4 grants a lease without
// even moving the log position.
func TestNoFalseAlarmAfterOthers(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("etcd"))
	s := server.Start(t, server.Options{Args: []string{scrubOften}})
	c := connect(t, s)
	c.must(c.Put(c.ctx, "k", "precious"))
	c.load(1, 100)
	flipIn(t, newestLog(t, s.Dir), "precious")
	s.AwaitLog(t, "healed the damage")
	for _, other := range []server.Options{{Binary: "etcd", Args: []string{"--enable-v2"}}, {Binary: server.LastRelease(t)}} {
		for _, defragment := range []bool{false, true} {
			c.must(nil, s.Stop())
			other.Dir = s.Dir
			s = server.Start(t, other)
			c = connect(t, s)
			if c.must(c.Grant(c.ctx, 1000)); defragment {
				c.must(nil, c.churn(s))
				c.must(c.Defragment(c.ctx, s.Endpoint))
			}
			c.must(nil, s.Stop())
			s = killAndRestart(t, s, scrubOften, "--enable-v2")
			connect(t, s).has("a/", 100)
			noAlarm(t, s)
		}
	}
	flipIn(t, databaseOf(s), "precious")
	s.AwaitLog(t, "alarm CORRUPT")
}

// TestScrubReadsTheDisk: the device changes below a page cache that still has what was written.
func TestScrubReadsTheDisk(t *testing.T) {
	t.Parallel()
	disk := image(t, "ext4", 400)
	s, v2 := server.Start(t, server.Options{Dir: filepath.Join(disk, "data"), Args: []string{scrubOften}}), content{}
	c := connect(t, s)
	c.must(c.Put(c.ctx, "k", "precious"))
	c.load(1, 100)
	index := v2.put(t, s, "/k", "precious")
	noAlarm(t, s)
	backing, err := exec.Command("sh", "-c", `losetup -nO BACK-FILE "$(findmnt -no SOURCE "$0")"`, disk).Output()
	c.must(backing, err)
	s.Signal(syscall.SIGSTOP) // or it would heal in the middle, and the new files would be hit
	flipIn(t, strings.TrimSpace(string(backing)), "precious")
	s.Signal(syscall.SIGCONT)
	s.AwaitLog(t, `"part": "log"`, `"part": "database"`)
	s = killAndRestart(t, s, scrubOften)
	v2.served(t, s, index)
	noAlarm(t, s)
}

// TestStartOnARandomlyDamagedDatabase: the start is refused with a sentence, or v2 has every key.
func TestStartOnARandomlyDamagedDatabase(t *testing.T) {
	t.Parallel()
	random := seeds.Rand(t)
	first, v2 := server.Start(t, server.Options{}), content{}
	command(t, "", "--endpoints", first.Endpoint, "share", "/shared")
	c := connect(t, first)
	c.load(1, 20)
	for i := range 20 {
		key := fmt.Sprint("/shared/", i)
		v2[key] = "value"
		c.must(c.Put(c.ctx, key, v2[key]))
		c.must(c.Compact(c.ctx, c.has(key, 1)))
	}
	first.Kill()
	whole := bytes.TrimRight(must.Read(t, databaseOf(first)), "\x00")
	for round := range 20 {
		dir := filepath.Join(t.TempDir(), "data")
		must.Run(t, "cp", "-a", "--sparse=always", first.Dir, dir)
		db, at := filepath.Join(dir, "member", "snap", "db"), random.Int64N(int64(len(whole)))
		for whole[at] == 0 {
			at = random.Int64N(int64(len(whole)))
		}
		switch round {
		case 0:
			must.Run(t, "rm", db)
		case 1, 2:
			truncate(t, db, at)
		case 3, 4, 5:
			overwrite(t, db, at/512*512, make([]byte, 512))
		case 6: // without its bucket for keys, the file resembles a copy by `etcdctl backup`
			overwrite(t, db, 0, bytes.ReplaceAll(whole, []byte("key"), []byte("kex")))
		default:
			overwrite(t, db, at, []byte{whole[at] ^ 1<<random.IntN(8)})
		}
		s := server.Launch(t, server.Options{Dir: dir})
		if s.Ready(server.Patience) != nil {
			sentence(t, s.Log(), s.ExitCode(t), "is damaged")
			continue
		}
		v2.served(t, s, 0)
		c.must(nil, s.Stop())
	}
}

//go:build long

package fault

import (
	"bytes"
	"encoding/binary"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/keys"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// withBothAPIs starts a server that has a snapshot, a log after it, and a database.
func withBothAPIs(t *testing.T, args ...string) (*server.Server, content) {
	s, c := server.Start(t, server.Options{Args: append(args, "--snapshot-count=20")}), content{}
	connect(t, s).load(1, 100)
	c.fill(t, s, 20)
	s.AwaitLog(t, "snapshot written")
	return s, c
}

// frozen makes a change that the server sees all at once.
func frozen(s *server.Server, change func()) {
	s.Signal(syscall.SIGSTOP)
	defer s.Signal(syscall.SIGCONT)
	change()
}

func awaitHealed(t *testing.T, s *server.Server) {
	t.Helper()
	s.AwaitLog(t, "healed the damage")
	server.AwaitAnswer(t, s.Endpoint+"/health", http.StatusOK, "")
}

func hasAll(t *testing.T, s *server.Server, c content) {
	t.Helper()
	c.served(t, s, 0)
	connect(t, s).has("a/", 100)
}

func TestRemovedDirectoryComesBack(t *testing.T) {
	for _, name := range []string{"member/wal", "member/snap", "member", ".", "--wal-dir", "all but --wal-dir"} {
		for _, when := range []string{"running", "stopping"} {
			t.Run(name+" "+when, func(t *testing.T) {
				t.Parallel()
				var args []string
				logs := filepath.Join(t.TempDir(), "logs")
				if strings.Contains(name, "--wal-dir") {
					args = []string{"--wal-dir", logs}
				}
				s, c := withBothAPIs(t, args...)
				dir, special := map[string]string{"--wal-dir": logs, "all but --wal-dir": s.Dir}[name]
				if !special {
					dir = filepath.Join(s.Dir, name)
				}
				frozen(s, func() { must.Run(t, "rm", "-r", dir) })
				c.put(t, s, "/meanwhile", "1")
				if when == "running" {
					awaitHealed(t, s)
					c.put(t, s, "/after", "1")
					server.Launch(t, server.Options{Dir: s.Dir, Args: args}).Exits(t, 1, "another process")
				} else if err := s.Stop(); err != nil {
					t.Fatal(err)
				}
				if s.Kill(); special {
					refused(t, s.Dir, "the log of this member is in "+logs)
				}
				for _, binary := range []string{server.Build(t), server.LastRelease(t)} {
					s = server.Start(t, server.Options{Dir: s.Dir, Binary: binary, Args: args})
					hasAll(t, s, c)
					s.Kill()
				}
			})
		}
	}
}

// The poll comes at each full second, so it cannot bring back files between two of those. The second
// round removes directories that the first has made.
func TestRemovalIsNoticedAtOnce(t *testing.T) {
	t.Parallel()
	s, c := withBothAPIs(t)
	count := func(text string) int { return strings.Count(s.Log(), text) }
	for range 2 {
		server.Until(t, "a removal is noticed before the next poll", func() bool {
			began, before := time.Now(), count("has found a damaged file")
			if part := time.Duration(began.Nanosecond()); part < 400*time.Millisecond || part > 700*time.Millisecond {
				return false
			}
			frozen(s, func() { must.Run(t, "rm", "-r", s.Dir) })
			server.Until(t, "it is noticed", func() bool { return count("has found a damaged file") > before })
			early := time.Now().Unix() == began.Unix()
			server.Until(t, "both parts are healed", func() bool { return count("healed the damage") >= before+2 })
			return early
		})
	}
	s.Kill()
	hasAll(t, server.Start(t, server.Options{Dir: s.Dir}), c)
}

func TestRemovedDirectoryComesBackWithoutQuorum(t *testing.T) {
	t.Parallel()
	all := managed.Start(t, 3)
	all[0].Pando(t, "set", "/k", "precious")
	all[1].Kill()
	all[2].Kill()
	m, key := all[0], filepath.Join(all[0].CertificateDir(), "ca.key")
	frozen(m.Server, func() { must.Run(t, "rm", "-r", m.Dir) })
	m.AwaitLog(t, "healed the damage")
	if info, err := os.Stat(key); err != nil || info.Mode() != 0o600 {
		t.Errorf("the CA's key: %v, %v", info, err)
	}
	m.Kill()
	m.Restart(t)
	all[1].Restart(t)
	m.Await(t)
	if got := m.Pando(t, "get", "/k"); got != "precious\n" {
		t.Errorf("the key has %q", got)
	}
}

func refusesWrites(t *testing.T, s *server.Server, why string) {
	t.Helper()
	s.AwaitLog(t, "writes are refused", why)
	server.AwaitAnswer(t, s.Endpoint+"/health", http.StatusServiceUnavailable, "")
	server.AwaitAnswer(t, s.Endpoint+"/readyz", http.StatusServiceUnavailable, "")
	a := server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/refused"), "value", "1")
	said(t, a.String(), "not in its data directory")
	command(t, "", "--endpoints", s.Endpoint, "backup", filepath.Join(t.TempDir(), "backup"))
}

func TestMovedDirectoryStaysTheOnlyOne(t *testing.T) {
	t.Parallel()
	s, c := withBothAPIs(t)
	moved := filepath.Join(t.TempDir(), "moved")
	must.Run(t, "mv", s.Dir, moved)
	refusesWrites(t, s, "was moved to "+moved)
	must.Run(t, "mv", "-T", moved, s.Dir)
	awaitWrites(t, s, c)
	must.Run(t, "mv", s.Dir, moved)
	s.Signal(syscall.SIGTERM)
	s.Exits(t, 1)
	hasAll(t, server.Start(t, server.Options{Dir: moved}), c)
}

func TestTakenDirectoryIsLeftAlone(t *testing.T) {
	for _, then := range []string{"freed", "stopped"} {
		t.Run(then, func(t *testing.T) {
			t.Parallel()
			s, c := withBothAPIs(t)
			frozen(s, func() {
				must.Run(t, "rm", "-r", s.Dir)
				other := restart(t, s)
				connect(t, other).load(1, 1)
				other.Kill()
			})
			theirs := func() string { return listing(t, s.Dir+"/member/wal") + listing(t, s.Dir+"/member/snap") }
			before := theirs()
			refusesWrites(t, s, "was not written by this member")
			if _, err := connect(t, s).Defragment(t.Context(), s.Endpoint); err == nil {
				t.Error("a defragmentation succeeds")
			}
			if then == "stopped" {
				s.Signal(syscall.SIGTERM)
				s.Exits(t, 1)
			}
			if after := theirs(); after != before {
				t.Errorf("the other server's files were\n%s\nand are\n%s", before, after)
			}
			if then == "freed" {
				must.Run(t, "mv", s.Dir, filepath.Join(t.TempDir(), "other"))
				awaitHealed(t, s)
				hasAll(t, killAndRestart(t, s), c)
			}
		})
	}
}

func TestDirectoryThatCannotBeMadeAgain(t *testing.T) {
	t.Parallel()
	s, c := withBothAPIs(t)
	frozen(s, func() {
		must.Run(t, "rm", "-r", s.Dir)
		create(t, s.Dir, nil)
	})
	refusesWrites(t, s, "not a directory")
	must.Run(t, "rm", s.Dir)
	awaitHealed(t, s)
	hasAll(t, killAndRestart(t, s), c)
}

func TestDatabaseDestroyedUnderAServer(t *testing.T) {
	pages := 2 * os.Getpagesize() // they begin after the meta pages
	for name, damage := range map[string]func(t *testing.T, db string, older []byte){
		"emptied": func(t *testing.T, db string, _ []byte) { truncate(t, db, 0) },
		"cut":     func(t *testing.T, db string, _ []byte) { truncate(t, db, int64(pages)) },
		"garbled": func(t *testing.T, db string, _ []byte) {
			overwrite(t, db, int64(pages), bytes.Repeat([]byte("x"), 1<<20))
		},
		"older copy": func(t *testing.T, db string, older []byte) { overwrite(t, db, 0, older) },
	} {
		for _, by := range []string{"read", "write", "defragmentation", "scrub", "stop"} {
			t.Run(name+" "+by, func(t *testing.T) {
				t.Parallel()
				s := server.Start(t, server.Options{Args: map[string][]string{"scrub": {scrubOften}}[by]})
				c := connect(t, s)
				c.must(c.Put(c.ctx, "k", "1"))
				older := must.Read(t, databaseOf(s))
				for range 3 {
					c.load(1, 100)
					c.must(c.Compact(c.ctx, c.has("k", 1), clientv3.WithCompactPhysical())) // it commits
				}
				frozen(s, func() { damage(t, databaseOf(s), older) })
				post := func(path, body string) {
					if r, err := http.Post(s.Endpoint+path, "application/json", strings.NewReader(body)); err == nil {
						r.Body.Close()
					}
				}
				switch by {
				case "read":
					post("/v3/kv/range", `{"key": "AA==", "range_end": "AA=="}`)
				case "write":
					post("/v3/kv/put", `{"key": "bmV3"}`)
				case "defragmentation":
					post("/v3/maintenance/defragment", `{}`)
				case "scrub":
					s.AwaitLog(t, "is damaged") // it may raise the alarm and go on
					fallthrough
				case "stop":
					s.Signal(syscall.SIGTERM)
				}
				status := s.ExitCode(t)
				if by == "scrub" && status == -1 {
					// A commit that was under way has written its pages over the damage. The stop
					// needs no others, so it is a clean one.
					s.Said(t, "alarm CORRUPT", "is damaged", databaseOf(s))
					return
				}
				sentence(t, s.Log(), status, "is damaged", "Start it again", databaseOf(s))
			})
		}
	}
}

// withRevisions starts a server whose file has so many revisions of one key.
func withRevisions(t *testing.T, n int) *server.Server {
	s := server.Start(t, server.Options{})
	c := connect(t, s)
	for range n {
		c.must(c.Put(c.ctx, "k", strings.Repeat("v", 1000)))
	}
	c.must(c.Compact(c.ctx, 2, clientv3.WithCompactPhysical())) // it commits
	return s
}

func TestRevisionGarbledUnderAServer(t *testing.T) {
	for path, body := range map[string]string{
		"kv/compaction":      `{"revision": 5, "physical": true}`,
		"watch":              `{"create_request": {"key": "aw==", "start_revision": 3}}`,
		"maintenance/hashkv": `{}`,
	} {
		t.Run(path, func(t *testing.T) {
			t.Parallel()
			s := withRevisions(t, 5)
			frozen(s, func() {
				overwrite(t, databaseOf(s), 0, bytes.ReplaceAll(must.Read(t, databaseOf(s)), []byte("\x00\x04_\x00"), []byte("\x00\x04^\x00")))
			})
			if r, err := http.Post(s.Endpoint+"/v3/"+path, "application/json", strings.NewReader(body)); err == nil {
				defer r.Body.Close()
			}
			status := s.ExitCode(t)
			sentence(t, s.Log(), status, "is damaged", "Start it again")
			s = server.Launch(t, server.Options{Dir: s.Dir})
			status = s.ExitCode(t)
			sentence(t, s.Log(), status, "is damaged", "--repair")
		})
	}
}

func TestCycleUnderAServer(t *testing.T) {
	t.Parallel()
	s := withRevisions(t, 50)
	frozen(s, func() {
		const kind, branch, firstChild = 8, 1, 24
		file := must.Read(t, databaseOf(s))
		for page := range slices.Chunk(file, os.Getpagesize()) {
			if binary.NativeEndian.Uint16(page[kind:]) == branch {
				copy(page[firstChild:], page[:kind]) // its own ID
			}
		}
		overwrite(t, databaseOf(s), 0, file)
	})
	if r, err := http.Post(s.Endpoint+"/v3/kv/range", "application/json", strings.NewReader(`{"key": "aw==", "revision": 2}`)); err == nil {
		defer r.Body.Close()
	}
	s.Exits(t, 1, "is damaged", "pages point to each other")
	server.Launch(t, server.Options{Dir: s.Dir}).Exits(t, 1, "is damaged", "--repair")
}

//go:build long

package fault

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sys/unix"

	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	clients "pando/test/harness/server/content"
)

// v3Client is a client whose calls have to succeed.
type v3Client struct {
	*clientv3.Client
	t   *testing.T
	ctx context.Context
}

func connect(t *testing.T, s *server.Server) v3Client {
	t.Helper()
	c := clients.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, MaxUnaryRetries: 1})
	ctx, cancel := context.WithTimeout(t.Context(), 3*server.Patience)
	t.Cleanup(cancel)
	return v3Client{c, t, ctx}
}

func (c v3Client) must(_ any, err error) {
	c.t.Helper()
	must.Succeed(c.t, err)
}

// load puts hundreds of keys below a/, and as many below b/. They alternate in the file.
func (c v3Client) load(hundreds, size int) {
	c.t.Helper()
	for i := range 2 * hundreds {
		var puts []clientv3.Op
		for j := range 100 {
			puts = append(puts, clientv3.OpPut(fmt.Sprintf("%c/%d-%d", 'a'+j%2, i, j), strings.Repeat("v", size)))
		}
		c.must(c.Txn(c.ctx).Then(puts...).Commit())
	}
}

// has checks the number of keys with a prefix, and returns the revision.
func (c v3Client) has(prefix string, want int) int64 {
	c.t.Helper()
	r, err := c.Get(c.ctx, prefix, clientv3.WithPrefix())
	if c.must(r, err); len(r.Kvs) != want {
		c.t.Fatalf("%s has %d keys, want %d", prefix, len(r.Kvs), want)
	}
	return r.Header.Revision
}

func (c v3Client) putUntil(want error) {
	c.t.Helper()
	server.Eventually(c.t, fmt.Sprint("a put gives ", want), func() error {
		if _, err := c.Put(c.ctx, "probe", "1"); !errors.Is(err, want) {
			return fmt.Errorf("it gives %v", err)
		}
		return nil
	})
}

// servesV3 puts keys, defragments them, and finds them after a restart.
func servesV3(t *testing.T, o server.Options) {
	s := server.Start(t, o)
	c := connect(t, s)
	c.load(1, 100)
	c.must(c.Defragment(c.ctx, s.Endpoint))
	s.Kill()
	s = server.Start(t, o)
	connect(t, s).has("a/", 100)
	server.AwaitAnswer(t, s.Endpoint+"/health", http.StatusOK, "")
}

// A file system that reports no size is not full.
func TestDiskWithoutSize(t *testing.T) {
	t.Parallel()
	dir := server.SmallDisk(t, "0")
	servesV3(t, server.Options{Dir: filepath.Join(dir, "data")})
	if err := syscall.Mount("ramfs", dir, "ramfs", 0, "mode=0700"); err != nil {
		t.Fatal(err)
	}
	defer syscall.Unmount(dir, syscall.MNT_DETACH)
	servesV3(t, server.Options{Dir: filepath.Join(dir, "data")})
}

// On ZFS fallocate succeeds and keeps nothing. A directory on which a release has paused for good
// because of that starts, and has the put that was waiting.
func TestFallocateKeepsNothing(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Program("strace"))
	asOnZFS := func(binary string) string {
		script := filepath.Join(t.TempDir(), "pando")
		server.WriteProgram(t, script, "#!/bin/sh\nexec strace -D -f --seccomp-bpf -o /dev/null "+
			"-e trace=fallocate -e inject=fallocate:retval=0 '"+binary+"' \"$@\"\n")
		return script
	}
	stuck := server.Start(t, server.Options{Binary: asOnZFS(server.Release(t, "1.0.0")), Args: append(quick, "--enable-v3")})
	c := connect(t, stuck)
	if _, err := c.Put(c.ctx, "waiting", "1"); err == nil {
		t.Fatal("the release has not paused")
	}
	stuck.AwaitLog(t, "the disk is full: this member")
	stuck.Kill()
	o := server.Options{Binary: asOnZFS(server.Build(t)), Dir: stuck.Dir}
	s := server.Start(t, o)
	connect(t, s).has("waiting", 1)
	s.Kill()
	servesV3(t, o)
}

// Another program fills the disk, on which a copy shares the database's blocks if it can. Puts are
// refused, while reads, deletions and compaction go on. A start on the full disk serves.
func TestDatabaseOnAFullDisk(t *testing.T) {
	for kind := range fileSystems {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			disk := image(t, kind, 400)
			s := server.Start(t, server.Options{Dir: filepath.Join(disk, "data")})
			c := connect(t, s)
			c.load(10, 500)
			c.must(c.Compact(c.ctx, c.has("a/", 1000), clientv3.WithCompactPhysical()))
			awaitNextSegment(t, s.Dir)
			must.Run(t, "cp", "-a", filepath.Join(s.Dir, "member/snap"), filepath.Join(disk, "copy"))
			ballast(t, disk)
			c.putUntil(rpctypes.ErrNoSpace)
			server.Eventually(t, "keys are deleted", func() error { // a reserve may be free only later
				_, err := c.Delete(c.ctx, "a/", clientv3.WithPrefix())
				return err
			})
			c.must(c.Compact(c.ctx, c.has("a/", 0), clientv3.WithCompactPhysical()))
			c.has("b/", 1000)
			s.Kill()
			makeRoom := ballast(t, disk)
			s = restart(t, s)
			c = connect(t, s)
			c.must(c.Get(c.ctx, "b/", clientv3.WithSerializable()))
			makeRoom()
			c.putUntil(nil)
			c.has("a/", 0)
			c.has("b/", 1000)
		})
	}
}

// checkPaused holds a member whose commit waits for room to what it promises.
func checkPaused(t *testing.T, s *server.Server, c v3Client) {
	t.Helper()
	s.AwaitLog(t, "paused until there is room")
	server.AwaitAnswer(t, s.Endpoint+"/health?exclude=NOSPACE", http.StatusServiceUnavailable, "")
	server.AwaitAnswer(t, s.Endpoint+"/readyz", http.StatusServiceUnavailable, "")
	for _, path := range []string{"/livez", "/metrics", keys.Path("/")} {
		server.AwaitAnswer(t, s.Endpoint+path, http.StatusOK, "")
	}
	c.putUntil(rpctypes.ErrNoSpace)
	server.Until(t, "a read is refused", func() bool {
		_, err := c.Get(c.ctx, "probe")
		return err != nil && strings.Contains(err.Error(), "paused until its disk has room")
	})
}

// A compaction needs more new blocks than the reserve has. The member pauses, and goes on later.
func TestCompactionOutgrowsTheReserve(t *testing.T) {
	t.Parallel()
	disk := image(t, "btrfs", 600)
	s := server.Start(t, server.Options{Dir: filepath.Join(disk, "data"), Args: []string{"--wal-dir", t.TempDir() + "/wal"}})
	c := connect(t, s)
	c.load(4, 0)
	for i := range 400 { // each large value shares its page with one that the compaction removes
		c.must(c.Txn(c.ctx).Then(clientv3.OpPut(fmt.Sprint("large/", i), strings.Repeat("v", 150<<10)), clientv3.OpPut("old", "")).Commit())
	}
	c.must(c.Defragment(c.ctx, s.Endpoint))
	makeRoom := ballast(t, disk)
	revision := c.has("a/", 400)
	var compaction sync.WaitGroup // the pause may begin before its answer
	compaction.Go(func() { _, _ = c.Compact(c.ctx, revision) })
	defer compaction.Wait()
	checkPaused(t, s, c)
	makeRoom()
	c.putUntil(nil)
	server.AwaitAnswer(t, s.Endpoint+"/health", http.StatusOK, "")
	c.has("large/", 400)
}

// A limit that no forecast shows stops a commit. The member pauses, ends when it is told to, and has
// lost nothing.
func TestStopWhileACommitWaits(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	c := connect(t, s)
	const limit = 400 << 10 // the log has the value once, and the database will need it twice
	c.must(c.Put(c.ctx, "large", strings.Repeat("v", limit*2/3)))
	c.must(c.Compact(c.ctx, c.has("large", 1), clientv3.WithCompactPhysical())) // it commits
	awaitNextSegment(t, s.Dir)
	if err := unix.Prlimit(s.PID(), unix.RLIMIT_FSIZE, &unix.Rlimit{Cur: limit, Max: limit}, nil); err != nil {
		t.Fatal(err)
	}
	again := clientv3.OpPut("large", "", clientv3.WithIgnoreValue())
	c.must(c.Txn(c.ctx).Then(again, clientv3.OpPut("acknowledged", "")).Commit())
	checkPaused(t, s, c)
	if a := server.Do(t, s.Endpoint, http.MethodPut, keys.Path("/k"), "value", "1"); a.Status != http.StatusServiceUnavailable {
		t.Errorf("a v2 write: %s", a)
	}
	s.Signal(syscall.SIGTERM)
	s.Exits(t, 1, "the next start repeats its last writes")
	connect(t, restart(t, s)).has("acknowledged", 1)
}

// Another program takes every block that becomes free, again and again, beside puts, deletions and
// compactions. The process lives, and keeps what it has acknowledged.
func TestGreedyNeighbour(t *testing.T) {
	for kind := range fileSystems {
		t.Run(kind, func(t *testing.T) {
			t.Parallel()
			disk := image(t, kind, 500)
			s := server.Start(t, server.Options{Dir: filepath.Join(disk, "data"), Args: quick})
			c := connect(t, s)
			c.load(10, 500)
			var acknowledged int64
			stop := server.Repeat(t, 5*time.Millisecond, func(i int) {
				if r, err := c.Put(c.ctx, fmt.Sprint("c/", i%50), strings.Repeat("v", 10<<10)); err == nil {
					acknowledged = r.Header.Revision
				}
				if r, err := c.Delete(c.ctx, fmt.Sprint("c/", i%37)); err == nil && i%20 == 0 {
					_, _ = c.Compact(c.ctx, r.Header.Revision)
				}
			})
			for round := range 3 {
				must.Run(t, "cp", "-a", filepath.Join(s.Dir, "member/snap/db"), filepath.Join(disk, fmt.Sprint("copy", round)))
				var makeRoom func()
				server.Until(t, "the member is not healthy", func() bool {
					makeRoom = ballast(t, disk)
					return server.Do(t, s.Endpoint, http.MethodGet, "/health").Status != http.StatusOK
				})
				makeRoom()
				c.putUntil(nil)
			}
			stop()
			s.Kill()
			if revision := connect(t, restart(t, s)).has("b/", 1000); revision < acknowledged {
				t.Errorf("the revision is %d, and %d was acknowledged", revision, acknowledged)
			}
		})
	}
}

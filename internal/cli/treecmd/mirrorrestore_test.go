package treecmd_test

import (
	"errors"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/replica"
	"pando/test/harness/clitest"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// backUp returns the path of a new backup.
func (d *disposable) backUp(t *testing.T) string {
	file := filepath.Join(t.TempDir(), "backup")
	clitest.Run(t, d.Server, "backup "+file)
	return file
}

// restore puts a backup in the server's place, with a raised index, while a command cannot see it.
func (d *disposable) restore(t *testing.T, command *server.Server, backup string) {
	clitest.Miss(command, func() {
		d.Kill()
		o, peer := d.options, "http://"+d.options.Peer
		o.Dir = filepath.Join(t.TempDir(), "restored")
		server.Pando(t, "restore", backup, "--data-dir", o.Dir, "--bump-index", "100",
			"--initial-cluster", "default="+peer, "--initial-advertise-peer-urls", peer)
		d.Server = server.Start(t, o)
	})
}

// awaitNames waits until /c has exactly these names.
func (d *disposable) awaitNames(t *testing.T, api, names string) {
	t.Helper()
	server.Until(t, "/c has "+names, func() bool {
		list, _, _ := clitest.Try(t, d.Endpoint, api+" ls /c")
		return strings.Join(strings.Fields(strings.ReplaceAll(list, "/c/", "")), " ") == names
	})
}

func TestMirrorNoticesARestoreWithAHigherIndex(t *testing.T) {
	need.Long(t)
	t.Parallel()
	for _, api := range []string{"--v3=false", "--v3"} {
		t.Run(api, func(t *testing.T) {
			t.Parallel()
			from, to := startDisposable(t), startDisposable(t)
			clitest.Run(t, from.Server, api+" set /c/a 1", api+" set /c/b 1")
			mirror := clitest.Launch(t, "mirror", api, "--prune", from.Endpoint+"/c", to.Endpoint+"/c")
			to.awaitNames(t, api, "a b")
			source, destination := from.backUp(t), to.backUp(t)
			clitest.Run(t, from.Server, api+" set /c/c 1")
			to.awaitNames(t, api, "a b c")

			to.restore(t, mirror, destination)
			mirror.AwaitLog(t, "the destination was restored or replaced")
			to.awaitNames(t, api, "a b c")

			from.restore(t, mirror, source)
			to.awaitNames(t, api, "a b")
		})
	}
}

// The paused mirror finds the later events in the history, which has those of hidden keys too.
func TestMirrorTouchesNoHiddenKey(t *testing.T) {
	t.Parallel()
	s := startDisposable(t)
	clitest.Run(t, s.Server, "set /_a/_lock theirs", "set /c/_lock ours")
	mirror := clitest.Launch(t, "mirror", "--prune", s.Endpoint+"/_a", s.Endpoint+"/c")
	mirror.AwaitLog(t, " created")
	clitest.Miss(mirror, func() {
		clitest.Run(t, s.Server, "set /_a/x 1", "set /_a/_secret/k 1", "rm /_a/_lock", "set /_a/y 1")
	})
	s.awaitNames(t, "", "x y")
	clitest.Says(t, 4, clitest.At(s.Endpoint, "get /c/_secret/k"), "Key not found")
	clitest.Says(t, 0, clitest.At(s.Endpoint, "get /c/_lock"), "ours")
}

func TestMirrorDoesNotPruneAStranger(t *testing.T) {
	need.Long(t)
	t.Parallel()
	from, to, stranger := startDisposable(t), startDisposable(t), startDisposable(t)
	clitest.Run(t, stranger.Server, "set /c/x 1", "set /c/y 1")
	clitest.Run(t, from.Server, "set /c/a 1")
	mirror := clitest.Launch(t, "mirror", "--prune", "--force", from.Endpoint+"/c", to.Endpoint+"/c")
	mirror.AwaitLog(t, " created")
	to.restore(t, mirror, stranger.backUp(t))
	mirror.Exits(t, 4, "the destination was restored or replaced", "would remove 2 of 2 keys")
	to.awaitNames(t, "", "x y")
}

func TestMirrorPrunesEverythingThatClientsHaveRemoved(t *testing.T) {
	need.Long(t)
	t.Parallel()
	s := startDisposable(t)
	clitest.Run(t, s.Server, "set /a/x 1", "set /a/y 1")
	clitest.Launch(t, "mirror", "--prune", s.Endpoint+"/a", s.Endpoint+"/c").AwaitLog(t, " created")
	clitest.Run(t, s.Server, "rm -r /a")
	s.awaitNames(t, "", "")
}

func TestMirrorComparesAgainIfACopyGoesBeforeItIsReplaced(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	clitest.Run(t, s, "set /a/swap/k 1", "set /b/swap 1")
	var first sync.Once
	destination := clitest.Intercepting(t, s, func(_ http.ResponseWriter, r *http.Request) bool {
		if r.Method != http.MethodGet {
			first.Do(func() { server.Do(t, s.Endpoint, "DELETE", "/v2/keys/b/swap") })
		}
		return false
	})
	clitest.Says(t, 0, []string{"mirror", "--once", "--prune", s.Endpoint + "/a", destination + "/b"}, "1 created")
}

// The mirror that resumes first grants the lease again, which must not hide the loss from the other.
func TestTwoMirrorsRestoreTheKeysOfOneLease(t *testing.T) {
	need.Long(t)
	t.Parallel()
	from, to := startDisposable(t), startDisposable(t)
	c := content.Connect(t, from.Endpoint)
	lease, err := c.Grant(t.Context(), 3)
	must.Succeed(t, err)
	server.Repeat(t, 200*time.Millisecond, func(int) { _, _ = c.KeepAliveOnce(t.Context(), lease.ID) })
	var mirrors []*server.Server
	for _, dir := range []string{"/c/a", "/c/b"} {
		must.Return(t)(c.Put(t.Context(), dir+"/k", "1", clientv3.WithLease(lease.ID)))
		mirrors = append(mirrors, clitest.Launch(t, "mirror", "--v3", from.Endpoint+dir, to.Endpoint+dir))
		mirrors[len(mirrors)-1].AwaitLog(t, " created")
	}
	clitest.Miss(mirrors[1], func() {
		clitest.Miss(mirrors[0], func() { to.awaitNames(t, "--v3", "") })
		to.awaitNames(t, "--v3", "a")
	})
	to.awaitNames(t, "--v3", "a b")
}

// A comparison finds a key unchanged, but the copy of its lease ends before the mirror first renews it.
func TestReplicaNoticesALeaseThatEndsDuringTheComparison(t *testing.T) {
	t.Parallel()
	from, to := server.Start(t, server.Options{}), server.Start(t, server.Options{})
	lease, err := content.Connect(t, from.Endpoint).Grant(t.Context(), 3600)
	must.Succeed(t, err)
	mirror := replica.Mirror{Source: clitest.SpaceOf(t, from, true, ""), From: "/", To: "/"}
	replica := replica.New(clitest.SpaceOf(t, to, true, ""), mirror)
	key := &client.Node{Key: "/k", Lease: int64(lease.ID)}
	replica.Found(key)
	must.Succeed(t, replica.Track(t.Context(), key))
	if err := replica.Refresh(t.Context()); !errors.Is(err, keyspace.ErrGap) {
		t.Errorf("got %v, want a gap", err)
	}
}

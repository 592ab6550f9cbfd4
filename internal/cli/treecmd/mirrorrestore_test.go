package treecmd_test

import (
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/clitest"
	"pando/test/harness/need"
	"pando/test/harness/server"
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

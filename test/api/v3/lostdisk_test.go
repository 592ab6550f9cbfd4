package v3

import (
	"os"
	"path/filepath"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestServerDoesNotStartEmptyBesideItsBackups(t *testing.T) {
	t.Parallel()
	backups := t.TempDir()
	args := []string{"--backup-dir", backups, "--backup-every=10ms", "--backup-keep=1"}
	s := start(t, "", args...)
	server.Put(t, s.Endpoint, "/k", "kept")
	backupsNow(t, s, backups)
	must.Succeed(t, s.Stop())
	files, err := filepath.Glob(backups + "/*.snap")
	must.Succeed(t, err)
	newest := files[len(files)-1]

	blank := server.Options{Dir: filepath.Join(t.TempDir(), "data"), Args: args}
	for range 2 { // a service starts it again
		server.Launch(t, blank).Exits(t, 1, newest, "pando recover")
	}

	t.Run("a restore starts", func(t *testing.T) {
		server.Pando(t, "restore", newest, "--data-dir", blank.Dir)
		restored := server.Start(t, server.Options{Dir: blank.Dir}) // a new backup would replace the newest
		server.AwaitAnswer(t, restored.Endpoint+"/v2/keys/k", 200, "kept")
	})
	t.Run("another server starts", func(t *testing.T) {
		server.Start(t, server.Options{Name: "other", Args: args}).Said(t, "is a backup of an earlier one")
	})
	t.Run("a server with --repair waits", func(t *testing.T) {
		server.Launch(t, server.Options{Args: append(args, "--repair")}).AwaitLog(t, "serves no keys", newest)
	})
	t.Run("a founder of several members exits", func(t *testing.T) {
		peer := server.FreeAddr(t)
		founders := "--initial-cluster=default=http://" + peer + ",b=http://" + server.FreeAddr(t)
		server.Launch(t, server.Options{Peer: peer, Bootstrap: []string{founders}, Args: args}).Exits(t, 1, newest)
	})
	t.Run("a reset starts without the backups", func(t *testing.T) {
		must.Succeed(t, os.Rename(backups, filepath.Join(t.TempDir(), "moved")))
		server.Start(t, server.Options{Args: args})
	})
}

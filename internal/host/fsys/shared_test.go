package fsys

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestSystemDirectories(t *testing.T) {
	for _, dir := range []string{"/", "/etc", "/etc/", "/home", "/home/me", "/usr/local", "/usr/local/../local", "/var/lib", "/var/log", "/tmp"} {
		if !System(dir) {
			t.Errorf("%s is taken for a server's own", dir)
		}
	}
	for _, dir := range []string{"/data", "/etcd", "/etc/pando", "/home/me/pando", "/usr/local/pando", "/var/lib/etcd", "/var/etcd", "/srv", "/mnt/disk", "/tmp/x"} {
		if System(dir) {
			t.Errorf("%s is taken for one of the system", dir)
		}
	}
}

// A command is advised for a directory only if all that is in it is a server's.
func TestAdviceSparesWhatIsForeign(t *testing.T) {
	for there, advised := range map[string]bool{
		"": true, "member": true, "member wal snap lost+found README.txt": true, "proxy .snapshot": true, "0000000000000000-0000000000000000.wal 1.tmp": true,
		"logs": true, "www": false, "member id_rsa": false, "node1.etcd": false, ".ssh": false,
	} {
		dir := t.TempDir()
		for _, name := range strings.Fields(there) {
			if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		err := Advise(OS, &fs.PathError{Op: "open", Path: dir, Err: fs.ErrPermission}, dir, filepath.Join(dir, "logs", "wal"))
		if got := strings.Contains(err.Error(), quote(dir)); got != advised || !errors.Is(err, fs.ErrPermission) {
			t.Errorf("with %q: %v", there, err)
		}
	}
}

func TestAllThatAServerWritesIsItsOwn(t *testing.T) {
	dir := t.TempDir()
	for _, name := range []string{"member", "pki", "pki.new", "backups", "fixtures", "past", "photos"} {
		if err := os.Mkdir(filepath.Join(dir, name), 0o700); err != nil {
			t.Fatal(err)
		}
		if shared, _ := Shared(OS, dir); shared != (name == "photos") {
			t.Errorf("with %s the directory has other uses: %t", name, shared)
		}
	}
}

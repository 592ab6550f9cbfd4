//go:build long

package fault

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/fixtures"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// ways are how people say where the log is.
var ways = map[string]func(t *testing.T, o *server.Options, dir string){
	"flag":     func(_ *testing.T, o *server.Options, dir string) { o.Args = []string{"-wal-dir=" + dir} },
	"variable": func(_ *testing.T, o *server.Options, dir string) { o.Env = []string{"ETCD_WAL_DIR=" + dir} },
	"file": func(t *testing.T, o *server.Options, dir string) {
		file := filepath.Join(t.TempDir(), "etcd.yml")
		create(t, file, []byte("wal-dir: "+dir+"\n"))
		o.Args = []string{"--config-file", file}
	},
}

// refusedWith is refused with further options.
func refusedWith(t *testing.T, o server.Options, words ...string) {
	t.Helper()
	before := listing(t, o.Dir)
	s := server.Launch(t, o)
	status := s.ExitCode(t)
	sentence(t, s.Log(), status, append([]string{"ERROR"}, words...)...)
	if after := listing(t, o.Dir); after != before {
		t.Errorf("the refused start changed the directory from\n%s\nto\n%s", before, after)
	}
}

// A log that was moved, or not, is never replaced by a new one because --wal-dir was added, dropped or changed: whoever
// wrote it, and wherever that is said.
func TestLogDirectoryIsChanged(t *testing.T) {
	t.Parallel()
	for version, archive := range map[string]string{"2.3.8": fixtures.Etcd238, "3.4.23": fixtures.Etcd34, "3.5.33": fixtures.Etcd35} {
		for _, v := range fixtures.Variants(t, fixtures.Unpack(t, archive)) {
			if v.Name != "nosnap" && v.Name != "snap" {
				continue
			}
			for name, way := range ways {
				t.Run(version+" "+v.Name+" "+name, func(t *testing.T) {
					dir := filepath.Join(t.TempDir(), "data")
					if err := os.CopyFS(dir, os.DirFS(v.Dir)); err != nil {
						t.Fatal(err)
					}
					usual, logs, other := filepath.Join(dir, "member", "wal"), filepath.Join(t.TempDir(), "logs"), t.TempDir()
					with := func(wal string) server.Options {
						o := server.Options{Dir: dir, Name: "node0"}
						way(t, &o, wal)
						return o
					}
					refusedWith(t, with(logs), usual, "without --wal-dir")
					must.Run(t, "mv", usual, logs)
					plain := server.Options{Dir: dir, Name: "node0"}
					refusedWith(t, plain, "is --wal-dir missing")
					s := server.Start(t, with(logs))
					if a := server.Do(t, s.Endpoint, "PUT", keys.Path("/moved"), "value", "1"); !a.OK() {
						t.Errorf("a write: %s", a)
					}
					s.Kill()
					refusedWith(t, plain, "--wal-dir "+logs)
					refusedWith(t, with(other), "--wal-dir "+logs)
					s = server.Start(t, with(logs))
					if a := server.Do(t, s.Endpoint, "GET", keys.Path("/moved")); !a.OK() || a.Node.Value != "1" {
						t.Errorf("what was written is not there: %s", a)
					}
				})
			}
		}
	}
}

// Etcd's data directory, put into the one that is given or given in part, is named instead of an empty server.
func TestDataDirectoryAtAnotherLevel(t *testing.T) {
	t.Parallel()
	for version, archive := range map[string]string{"2.3.8": fixtures.Etcd238, "3.4.23": fixtures.Etcd34, "3.5.33": fixtures.Etcd35} {
		from := filepath.Join(fixtures.Unpack(t, archive), "nosnap")
		for _, level := range []string{"node1.etcd", "default.etcd", "backup/var/lib/etcd"} {
			dir := t.TempDir()
			data := filepath.Join(dir, level)
			if err := os.CopyFS(data, os.DirFS(from)); err != nil {
				t.Fatal(err)
			}
			for _, given := range []string{dir, filepath.Dir(data), data + "/member", data + "/member/wal"} {
				t.Run(version+" "+strings.TrimPrefix(given, dir), func(t *testing.T) {
					refusedWith(t, server.Options{Dir: given}, "--data-dir "+data)
				})
			}
		}
	}
}

// sharedPlaces are directories that an ordinary user cannot write to and must not be told to take.
var sharedPlaces = [][]string{
	{"--data-dir", "/etc"}, {"--data-dir", "/usr/local/"}, {"--data-dir", "/"}, {"--data-dir", "/var/lib"}, {"--data-dir", "/home"}, {"--wal-dir", "/var/log"},
}

// Nobody is told to take a directory that other things are in.
func TestDirectoryOfTheSystem(t *testing.T) {
	t.Parallel()
	pando := nobodysPando(t)
	if pando == "" {
		return
	}
	home := openDir(t)
	must.Run(t, "mkdir", "-p", home+"/srv/www", home+"/own", home+"/srv2/member", home+"/srv2/www")
	must.Run(t, "chown", "65534", home+"/own")
	for _, args := range append(sharedPlaces, []string{"--data-dir", home + "/srv"}, []string{"--wal-dir", home + "/srv"}) {
		s := server.Launch(t, server.Options{Binary: pando, Dir: home + "/own/data", Args: args})
		status := s.ExitCode(t)
		sentence(t, s.Log(), status, "ERROR", "permission denied", "has other uses too", "choose a directory that is pando's own")
		if strings.Contains(s.Log(), "chown") || strings.Contains(s.Log(), "chmod") {
			t.Errorf("%q: it advises to take it:\n%s", args, s.Log())
		}
	}
	// Of what belongs to the member beside other things, only that is named.
	o := server.Options{Binary: pando, Dir: home + "/srv2"}
	if advice := refusedAs(t, o, ""); advice != "chown -R 65534:65534 "+quoted(home+"/srv2/member") {
		t.Errorf("it advises %q", advice)
	}
}

// Root may have a member there, and is told that it is no good place.
func TestRootInADirectoryOfTheSystem(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Root())
	script := filepath.Join(t.TempDir(), "pando")
	text := "#!/bin/sh\nmount -t tmpfs -o size=64m pando /opt && exec " + server.Build(t) + " \"$@\"\n" // seen by this process only
	server.WriteProgram(t, script, "#!/bin/sh\nexec unshare --mount "+script+".inner \"$@\"\n")
	server.WriteProgram(t, script+".inner", text)
	s := server.Start(t, server.Options{Binary: script, Dir: "/opt", Client: server.FreeAddr(t)})
	said(t, s.Log(), "WARN", "give it one of its own", "/opt")
}

// What comes with the image of a container lies on an overlay, which renames no directory of it.
func TestDirectoryOfAnImage(t *testing.T) {
	t.Parallel()
	need.Test(t, need.Root())
	for version, archive := range map[string]string{"3.4.23": fixtures.Etcd34, "3.5.33": fixtures.Etcd35} {
		for _, v := range fixtures.Variants(t, fixtures.Unpack(t, archive)) {
			t.Run(version+" "+v.Name, func(t *testing.T) {
				dir := t.TempDir()
				for _, layer := range []string{"upper", "work", "merged"} {
					if err := os.Mkdir(filepath.Join(dir, layer), 0o700); err != nil {
						t.Fatal(err)
					}
				}
				must.Run(t, "mount", "-t", "overlay", "-o", "lowerdir="+v.Dir+",upperdir="+dir+"/upper,workdir="+dir+"/work", "overlay", dir+"/merged")
				t.Cleanup(func() { must.Run(t, "umount", dir+"/merged") })
				before := listing(t, v.Dir)
				o := server.Options{Dir: dir + "/merged", Name: "node0"}
				for range 2 {
					s := server.Start(t, o)
					if a := server.Do(t, s.Endpoint, "GET", keys.Path("/")); a.Index <= v.Index(t).Etcd {
						t.Errorf("it is at index %d, etcd was at %d", a.Index, v.Index(t).Etcd)
					}
					said(t, s.Log(), "WARN", "continued where it is, and no copy of it is kept")
					s.Kill()
				}
				if after := listing(t, v.Dir); after != before {
					t.Errorf("the image changed from\n%s\nto\n%s", before, after)
				}
				if left, _ := filepath.Glob(dir + "/merged/*"); len(left) != 1 {
					t.Errorf("there is %q", left)
				}
			})
		}
	}
}

// Some tools copy no empty directories, and member/snap is empty until the first snapshot.
func TestMissingLogIsNoticedWithoutTheDirectoryOfSnapshots(t *testing.T) {
	t.Parallel()
	logDir := filepath.Join(t.TempDir(), "log")
	o := server.Options{Args: []string{"--wal-dir", logDir}}
	s := server.Start(t, o)
	server.Put(t, s.Endpoint, "/a", "1")
	o.Dir = s.Dir
	must.Succeed(t, s.Stop(), os.Rename(logDir, logDir+".away"), os.Remove(filepath.Join(o.Dir, "member", "snap")))
	refusedWith(t, o, "says where the log of a member is")

	must.Succeed(t, os.RemoveAll(logDir), os.Rename(logDir+".away", logDir))
	if got := server.Get(t, server.Start(t, o).Endpoint+"/v2/raw/a"); got != "1" {
		t.Errorf("got %q", got)
	}
}

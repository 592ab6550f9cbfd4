package raft

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/internal/host/fsys"
	"pando/internal/host/fsys/fsystest"
	"pando/raft/recovery"
)

// move moves a directory, whose new parent need not be there.
func move(t *testing.T, from, to string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(to), 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Rename(from, to); err != nil {
		t.Fatal(err)
	}
}

// copyDir returns when later writes get a later time than the copy. The times of files advance only
// every few milliseconds.
func copyDir(t *testing.T, from, to string) {
	t.Helper()
	if err := os.CopyFS(to, os.DirFS(from)); err != nil {
		t.Fatal(err)
	}
	fileTime := func() time.Time {
		info, err := os.Stat(t.TempDir())
		if err != nil {
			t.Fatal(err)
		}
		return info.ModTime()
	}
	for copied := fileTime(); !fileTime().After(copied); {
	}
}

// adds starts a node that must have the texts, and adds one.
func adds(t *testing.T, cfg Config, text string, has ...string) {
	t.Helper()
	r := launch(t, cfg).ready()
	r.has(has...)
	r.mustPropose(text)
	r.close()
}

// at is the configuration with the log in another place; "" is the usual one.
func at(cfg Config, wal string) Config {
	cfg.WALDir = wal
	return cfg
}

// Wherever the log was last written to, a start that looks elsewhere is refused and says where it is.
func TestLogThatIsElsewhere(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	cfg := testConfig(t, fsys.OS, filepath.Join(dir, "data"))
	usual, fast, other := filepath.Join(cfg.DataDir, "member", "wal"), filepath.Join(disk, "wal"), filepath.Join(disk, "other")
	adds(t, cfg, "a")
	refused(t, at(cfg, fast), usual, "without --wal-dir") // added
	move(t, usual, fast)
	refused(t, cfg, "--wal-dir") // not set yet, and never was
	adds(t, at(cfg, fast), "b", "a")
	refused(t, cfg, "--wal-dir "+fast)            // dropped
	refused(t, at(cfg, other), "--wal-dir "+fast) // changed
	refused(t, at(cfg, disk), "--wal-dir "+fast)  // one level too high
	above := cfg
	above.DataDir = dir
	refused(t, above, "--data-dir "+cfg.DataDir) // and so is this
	t.Chdir(disk)
	adds(t, at(cfg, "wal"), "c", "a", "b") // relative
	t.Chdir(dir)
	refused(t, at(cfg, "wal"), "--wal-dir "+fast)
	if err := os.Symlink(fast, other); err != nil {
		t.Fatal(err)
	}
	adds(t, at(cfg, other), "d", "a", "b", "c")
	move(t, fast, usual)
	adds(t, cfg, "e", "a", "b", "c", "d") // moved back
	if exists(t, cfg.DataDir, "member", "wal-dir") {
		t.Error("there is a note about a log in its usual place")
	}
	adds(t, at(cfg, usual), "f", "a", "b", "c", "d", "e")
}

// Of two copies of a log only the one that was written to last is served, whichever of them is at hand.
func TestOldCopyOfTheLog(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	usual, fast := filepath.Join(cfg.DataDir, "member", "wal"), filepath.Join(t.TempDir(), "wal")
	adds(t, cfg, "a")
	copyDir(t, usual, fast)
	adds(t, at(cfg, fast), "b", "a")
	refused(t, cfg, "--wal-dir "+fast)
	move(t, fast, fast+".not-mounted")
	refused(t, cfg, "--wal-dir "+fast)
	move(t, fast+".not-mounted", fast)
	adds(t, at(cfg, fast), "c", "a", "b")

	// A directory without a note, as earlier versions and etcd leave it.
	if err := os.Remove(filepath.Join(cfg.DataDir, "member", "wal-dir")); err != nil {
		t.Fatal(err)
	}
	old := filepath.Join(t.TempDir(), "old")
	move(t, usual, old)
	move(t, fast, usual)
	refused(t, at(cfg, old), "without --wal-dir", usual)
	adds(t, cfg, "d", "a", "b", "c")
}

// A copy of both directories names the original's log, until its note is removed.
func TestCopyOfDataAndLog(t *testing.T) {
	original := at(testConfig(t, fsys.OS, t.TempDir()), filepath.Join(t.TempDir(), "wal"))
	trial := at(testConfig(t, fsys.OS, filepath.Join(t.TempDir(), "data")), filepath.Join(t.TempDir(), "wal"))
	adds(t, original, "a")
	copyDir(t, original.DataDir, trial.DataDir)
	copyDir(t, original.WALDir, trial.WALDir)
	adds(t, original, "b", "a")
	note := filepath.Join(trial.DataDir, "member", "wal-dir")
	refused(t, trial, "remove "+note)
	if err := os.Remove(note); err != nil {
		t.Fatal(err)
	}
	adds(t, trial, "c", "a")
}

// The logs of two members are not exchanged, nor served beside the other's snapshots.
func TestLogOfAnotherMember(t *testing.T) {
	one, two := testConfig(t, fsys.OS, t.TempDir()), testConfig(t, fsys.OS, t.TempDir())
	two.Bootstrap = func() (recovery.Bootstrap, error) {
		return recovery.Bootstrap{MemberID: 3, ClusterID: 2, Members: []recovery.Member{{ID: 3, Context: []byte(`{"id":3}`)}}}, nil
	}
	logs := t.TempDir()
	one.WALDir, two.WALDir = filepath.Join(logs, "one"), filepath.Join(logs, "two")
	adds(t, one, "1")
	adds(t, two, "2")
	refused(t, at(one, two.WALDir), "member 3 of cluster 2", "member 1 of cluster 2", "--wal-dir "+one.WALDir)
	three := testConfig(t, fsys.OS, t.TempDir()) // with the log in its usual place
	adds(t, three, "3")
	refused(t, at(three, two.WALDir), "member 3 of cluster 2", "member 1 of cluster 2", "without --wal-dir")
	adds(t, one, "more", "1")
	adds(t, two, "more", "2")
}

// Without a note the snapshots tell whose log it has to be.
func TestLogBesideSnapshotsOfAnotherMember(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	cfg.SnapshotCount = 2
	r := launch(t, cfg).ready()
	r.mustPropose("a", "b", "c")
	waitForFiles(t, filepath.Join(cfg.DataDir, "member", "snap", "*.snap"))
	r.close()
	other := testConfig(t, fsys.OS, t.TempDir())
	other.Bootstrap = func() (recovery.Bootstrap, error) {
		return recovery.Bootstrap{MemberID: 5, ClusterID: 6, Members: []recovery.Member{{ID: 5, Context: []byte(`{"id":5}`)}}}, nil
	}
	r = launch(t, other).ready()
	r.write("other", 50)
	r.close()
	usual := filepath.Join(cfg.DataDir, "member", "wal")
	own := filepath.Join(t.TempDir(), "own")
	move(t, usual, own)
	foreign := filepath.Join(other.DataDir, "member", "wal")
	refused(t, at(cfg, foreign), "member 5 of cluster 6", "not among the members")
	copyDir(t, foreign, usual)
	refused(t, cfg, "member 5 of cluster 6", "not among the members")
	if err := os.RemoveAll(usual); err != nil {
		t.Fatal(err)
	}
	adds(t, at(cfg, own), "d", "a", "b", "c")
}

// A log whose data directory is not mounted does not begin a second life in an empty one.
func TestLogWithoutItsDataDirectory(t *testing.T) {
	cfg := testConfig(t, fsys.OS, t.TempDir())
	cfg.WALDir = t.TempDir()
	adds(t, cfg, "a")
	empty := cfg
	empty.DataDir = t.TempDir()
	refused(t, empty, cfg.WALDir, empty.DataDir, "mounted")
	missing := cfg
	missing.DataDir = filepath.Join(empty.DataDir, "missing")
	refused(t, missing, cfg.WALDir, missing.DataDir, "mounted")
	if err := os.MkdirAll(filepath.Join(empty.DataDir, "member", "snap"), 0o700); err != nil { // as the refusal says
		t.Fatal(err)
	}
	adds(t, empty, "b", "a")
}

// What looks like data to nobody is no reason to refuse.
func TestNewMemberBesideStrangers(t *testing.T) {
	for _, there := range []string{"", "member/", "member/wal/ member/snap/", "lost+found/", "member/wal/lost+found/", "README.md .snapshot/hourly/member/wal/" + segment,
		"conf/ log/", "backup.db notes.snap", "a/b/c/"} {
		t.Run(there, func(t *testing.T) {
			cfg := testConfig(t, fsys.OS, t.TempDir())
			put(t, cfg.DataDir, there)
			adds(t, cfg, "a")
			adds(t, cfg, "b", "a")
		})
	}
}

const segment = "0000000000000000-0000000000000000.wal"

// put makes files and, with a slash at the end, directories.
func put(t *testing.T, dir, names string) {
	t.Helper()
	for _, name := range strings.Fields(names) {
		path := filepath.Join(dir, name)
		err := os.MkdirAll(filepath.Dir(path), 0o700)
		if strings.HasSuffix(name, "/") {
			err = os.MkdirAll(path, 0o700)
		} else if err == nil {
			err = os.WriteFile(path, []byte("x"), 0o600)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// A member directory that was left in the wrong place, whole or in parts, is named, and so is what else may be meant.
func TestMisplacedData(t *testing.T) {
	snap := "0000000000000002-0000000000000065.snap"
	for there, words := range map[string]string{
		"node1.etcd/member/wal/" + segment:                       "--data-dir DIR/node1.etcd.",
		"var/lib/etcd/default.etcd/member/wal/" + segment:        "--data-dir DIR/var/lib/etcd/default.etcd.",
		"default/wal/" + segment:                                 "--data-dir DIR/default.",
		"member.old/snap/" + snap + " member.old/wal/" + segment: "Rename DIR/member.old to member",
		"node1/snap/db node1/wal/" + segment:                     "Rename DIR/node1 to member",
		segment:                                                  "DIR holds the log of a member",
		snap:                                                     "DIR holds snapshots of a member",
		"logs/" + segment:                                        "DIR/logs holds the log of a member",
		"member/snap/db":                                         "is --wal-dir missing",
		"member/snap/":                                           "is --wal-dir missing",
		"member/snap/" + snap:                                    "holds snapshots but",
		"conf log snapshot/":                                     "DIR is a data directory of etcd 0.4",
		"old/conf old/log":                                       "DIR/old is a data directory of etcd 0.4",
		"member.before-pando/wal/" + segment:                     "Rename it to go back",
		"member.before-pando.2/wal/" + segment:                   "Rename DIR/member.before-pando.2 to member",
		"wal/" + segment + " snap/db":                            "is not a data directory but the member directory in one",
	} {
		t.Run(there, func(t *testing.T) {
			cfg := testConfig(t, fsys.OS, t.TempDir())
			put(t, cfg.DataDir, there)
			before := content(t, cfg.DataDir)
			refused(t, cfg, strings.ReplaceAll(words, "DIR", cfg.DataDir))
			if after := content(t, cfg.DataDir); len(after) != len(before) {
				t.Errorf("there is now %q", after)
			}
		})
	}
}

// A link to a disk that is not mounted is no empty directory.
func TestLinkToADiskThatIsMissing(t *testing.T) {
	for _, name := range []string{"member", "node1.etcd"} {
		cfg := testConfig(t, fsys.OS, t.TempDir())
		if err := os.Symlink("/nowhere/disk", filepath.Join(cfg.DataDir, name)); err != nil {
			t.Fatal(err)
		}
		refused(t, cfg, filepath.Join(cfg.DataDir, name), "Mount the disk")
	}
}

// Data that cannot be looked at may be there.
func TestDataThatIsHidden(t *testing.T) {
	for _, name := range []string{"", "node1.etcd", "member", "member/snap", "member/wal"} {
		for _, why := range []error{syscall.EACCES, syscall.ESTALE, syscall.EIO} {
			cfg := testConfig(t, fsys.OS, t.TempDir())
			hidden := filepath.Join(cfg.DataDir, name)
			put(t, cfg.DataDir, name+"/")
			cfg.FS = fsystest.Hook(fsys.OS, func(c fsystest.Call) error {
				if c.Kind == fsystest.ReadDir && c.Name == hidden {
					return why
				}
				return nil
			})
			refused(t, cfg, hidden, why.Error())
		}
	}
}

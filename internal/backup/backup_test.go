package backup_test

import (
	"fmt"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/cluster"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// pando runs the client and returns what it printed.
func pando(t *testing.T, args ...string) string {
	t.Helper()
	var stderr strings.Builder
	cmd := exec.Command(server.Build(t), args...)
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("pando %s: %v\n%s%s", strings.Join(args, " "), err, out, &stderr)
	}
	return string(out)
}

func connect(t *testing.T, s *server.Server) *client.Client {
	t.Helper()
	c, err := client.New(client.Config{Endpoints: []string{s.Endpoint}, Timeout: server.Patience})
	if err != nil {
		t.Fatal(err)
	}
	return c
}

// everything returns all keys, hidden ones too, with their values.
func everything(t *testing.T, c *client.Client) map[string]string {
	t.Helper()
	r, err := c.Get(t.Context(), "/", client.GetOptions{Recursive: true, Quorum: true, Hidden: true})
	if err != nil {
		t.Fatal(err)
	}
	all := map[string]string{}
	r.Node.Walk(func(n *client.Node) {
		if !n.Dir {
			all[n.Key] = n.Value
		}
	})
	return all
}

// write fills a server with what is easily lost: hidden names, bytes that are no text, TTLs, users.
func write(t *testing.T, c *client.Client) {
	t.Helper()
	for key, value := range map[string]string{"/a/b": "1", "/_hidden/k": "2", "/raw": "\xff\x00", "/a/c": "ü\n"} {
		if _, err := c.Set(t.Context(), key, value, client.SetOptions{}); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := c.Set(t.Context(), "/lease", "x", client.SetOptions{TTL: time.Hour}); err != nil {
		t.Fatal(err)
	}
	if err := c.AddUser(t.Context(), "alice", "secret"); err != nil {
		t.Fatal(err)
	}
}

// underLoad writes pairs of keys while do runs: the second one never before the first.
func underLoad(t *testing.T, c *client.Client, do func()) {
	stop := server.Repeat(t, time.Millisecond, func(i int) {
		for _, key := range []string{"/load/first", "/load/second"} {
			if _, err := c.Set(t.Context(), key, fmt.Sprint(i), client.SetOptions{}); err != nil {
				t.Error(err)
			}
		}
	})
	defer stop()
	do()
}

// consistent fails if a state is none that there was.
func consistent(t *testing.T, all map[string]string) {
	t.Helper()
	var first, second int
	fmt.Sscan(all["/load/first"], &first)
	fmt.Sscan(all["/load/second"], &second)
	if first-second < 0 || first-second > 1 {
		t.Errorf("no state that there was: first %d, second %d", first, second)
	}
	delete(all, "/load/first")
	delete(all, "/load/second")
}

// TestRestoreCluster: a backup of a server that is written to becomes a cluster of three, each member from the same file.
func TestRestoreCluster(t *testing.T) {
	need.Long(t)
	s := server.Start(t, server.Options{})
	c := connect(t, s)
	write(t, c)
	want := everything(t, c)
	dir := t.TempDir()
	file := filepath.Join(dir, "all.snap")
	underLoad(t, c, func() { pando(t, "--endpoints", s.Endpoint, "backup", file) })
	s.Kill()

	restored := cluster.New(t, cluster.Options{Size: 3, Direct: true})
	for _, m := range restored.Members() {
		m.Args = []string{"--initial-cluster", m.Name + "=" + m.PeerURL} // only the directory names the others
	}
	restored.Restore(file, "--bump-index", "1000000")
	for _, m := range restored.Members() {
		c := connect(t, m.Process())
		got := everything(t, c)
		consistent(t, got)
		if !maps.Equal(got, want) {
			t.Errorf("restored %q, want %q", got, want)
		}
		lease, err := c.Get(t.Context(), "/lease", client.GetOptions{})
		if err != nil || lease.Node.TTL < 3000 || lease.Index < 1_000_000 {
			t.Errorf("%+v, %v", lease, err)
		}
		if users, err := c.Users(t.Context()); err != nil || len(users) != 1 {
			t.Errorf("users %v, %v", users, err)
		}
		// Whoever waits for what the old cluster would have had next is told to read again.
		_, err = c.Watch("/a", client.WatchOptions{After: 50}).Next(t.Context())
		if !client.IsCode(err, client.CodeCleared) {
			t.Errorf("a watch from an old index: %v", err)
		}
		if list, err := c.Members(t.Context()); err != nil || len(list) != 3 {
			t.Errorf("members %v, %v", list, err)
		}
	}
	restored.Members()[1].MustPut("/new", "1")
}

// TestRestoreLater: without the members, they are those of the first start's flags.
func TestRestoreLater(t *testing.T) {
	s := server.Start(t, server.Options{})
	write(t, connect(t, s))
	want := everything(t, connect(t, s))
	dir := t.TempDir()
	report := pando(t, "--endpoints", s.Endpoint, "backup", dir+"/")
	file, rest, _ := strings.Cut(report, " ")
	if !strings.Contains(rest, "keys=5 ") {
		t.Errorf("the report is %q", report)
	}
	data := filepath.Join(dir, "data")
	pando(t, "restore", file, "--data-dir", data)
	restored := server.Start(t, server.Options{Dir: data, Name: "other"})
	if got := everything(t, connect(t, restored)); !maps.Equal(got, want) {
		t.Errorf("restored %q, want %q", got, want)
	}
	if _, err := os.Stat(filepath.Join(data, "restore.snap")); err == nil {
		t.Error("the backup is still there")
	}
	if out, err := exec.Command(server.Build(t), "restore", file, "--data-dir", data).CombinedOutput(); err == nil {
		t.Errorf("it was restored over a member: %s", out)
	}
}

// TestDamagedBackup: a turned bit, a missing end and another file are refused with a sentence, and nothing is made.
func TestDamagedBackup(t *testing.T) {
	s := server.Start(t, server.Options{})
	write(t, connect(t, s))
	dir := t.TempDir()
	file := filepath.Join(dir, "all.snap")
	pando(t, "--endpoints", s.Endpoint, "backup", file)
	whole, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	spoilt := append([]byte(nil), whole...)
	spoilt[len(spoilt)/2] ^= 1
	for name, text := range map[string][]byte{"bit": spoilt, "end": whole[:len(whole)-100], "empty": nil, "text": []byte("hello\n")} {
		bad := filepath.Join(dir, name)
		if err := os.WriteFile(bad, text, 0o600); err != nil {
			t.Fatal(err)
		}
		for _, command := range [][]string{{"inspect", bad}, {"restore", bad, "--data-dir", filepath.Join(dir, "data")}} {
			refused(t, "not a whole snapshot", command...)
		}
		if _, err := os.Stat(filepath.Join(dir, "data")); err == nil {
			t.Fatalf("%s: a data directory was made", name)
		}
	}
}

// TestOldBackup: what scripts for etcd's client do, while the server is written to.
func TestOldBackup(t *testing.T) {
	need.Long(t)
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count", "50"}})
	c := connect(t, s)
	write(t, c)
	want := everything(t, c)
	underLoad(t, c, func() {
		for i := range 5 {
			to := filepath.Join(t.TempDir(), fmt.Sprint(i))
			pando(t, "backup", "--data-dir", s.Dir, "--backup-dir", to)
			if i > 0 {
				continue
			}
			copied := server.Start(t, server.Options{Dir: to, Args: []string{"--force-new-cluster"}})
			got := everything(t, connect(t, copied))
			consistent(t, got)
			if !maps.Equal(got, want) {
				t.Errorf("the copy has %q, want %q", got, want)
			}
		}
		if out := pando(t, "inspect", s.Dir); !strings.Contains(out, "/a/\n") {
			t.Errorf("inspect says %s", out)
		}
		log := pando(t, "dump-log", "--data-dir", s.Dir, "--key", "/load", "-o", "json")
		if !strings.Contains(log, `method=PUT path=\"/1/load/first\"`) || strings.Contains(log, "alice") {
			t.Errorf("dump-log says %.300s", log)
		}
	})
	if all := pando(t, "dump-log", "--data-dir", s.Dir); strings.Contains(all, "$2a$") {
		t.Error("the log shows the hash of a password")
	}
}

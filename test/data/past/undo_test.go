//go:build long

package past

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/client"
	"pando/test/harness/server"
)

// interactive starts an undo and reads its output up to a text. finish answers the question, and
// returns the rest of the output with the exit status.
func (u *user) interactive(until string, args ...any) (process *os.Process, finish func() (string, int)) {
	u.t.Helper()
	cmd := u.command(args...)
	in, _ := cmd.StdinPipe()
	pipe, _ := cmd.StdoutPipe()
	cmd.Stderr = cmd.Stdout
	u.ok(nil, cmd.Start())
	out := bufio.NewReader(pipe)
	for seen := ""; !strings.Contains(seen, until); {
		word, err := out.ReadString(' ')
		if seen += word; err != nil {
			u.t.Fatalf("no %q in:\n%s", until, seen)
		}
	}
	return cmd.Process, func() (string, int) {
		fmt.Fprintln(in, "y")
		rest, _ := io.ReadAll(out)
		_ = cmd.Wait()
		return string(rest), cmd.ProcessState.ExitCode()
	}
}

func TestChangesAfterThePreviewStay(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	for api, first := range map[string]int{"--v3=false": 8, "--v3": 6} {
		run := func(args ...any) string { return u.pando(0, "", append(args, api)...) }
		for _, key := range []string{"changed", "deleted", "quiet", "twice"} {
			run("set", "/d/"+key, "old")
		}
		run("set", "/d/changed", "accident")
		run("set", "/d/twice", "accident")
		for _, key := range []string{"deleted", "quiet"} {
			run("rm", "/d/"+key)
		}
		for _, key := range []string{"created", "dir/key", "becomes-file/key"} {
			run("set", "/d/"+key, "accident")
		}
		_, finish := u.interactive("Go ahead?", "undo", api, "/d", "--before", first)
		run("rm", "/d/twice")
		run("rm", "-r", "/d/becomes-file")
		want := ""
		for _, key := range []string{"becomes-file", "changed", "created", "deleted", "dir/late"} {
			run("set", "/d/"+key, "newer")
			want += "/d/" + key + "\tnewer\n"
		}
		if out, status := finish(); status != 4 || !strings.Contains(out, "! /d/changed\tit has changed since the preview") {
			t.Errorf("%s: status %d:\n%s", api, status, out)
		}
		if got, _ := u.command("get", "-r", "/d", api).Output(); string(got) != want+"/d/quiet\told\n" {
			t.Errorf("%s: the undo has left:\n%s", api, got)
		}
	}
}

func TestOneRefusedKeyDoesNotKeepTheOthersAway(t *testing.T) {
	t.Parallel()
	o := server.Options{Client: server.FreeAddr(t)}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	for key, size := range map[string]int{"/d/large": 5000, "/d/small": 1} {
		u.set(key, strings.Repeat("x", size))
		u.ok(u.v3.Put(u.ctx, key, strings.Repeat("x", size)))
	}
	accident := u.removeAll("/d")
	u.ok(u.v3.Delete(u.ctx, "/d/", clientv3.WithPrefix()))
	u.ok(nil, s.Stop())
	o.Dir, o.Args = s.Dir, []string{"--max-body-bytes=2000", "--max-request-bytes=2000"}
	server.Start(t, o)
	for _, args := range [][]any{{"--before", accident}, {"--v3", "--before", 4}} {
		if out := u.pando(4, "! /d/large\t", append([]any{"undo", "/d", "--yes"}, args...)...); !strings.Contains(out, "1 created") {
			t.Errorf("%v:\n%s", args, out)
		}
	}
}

func TestAnInterruptedUndoGoesOn(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	u.fill("/d", 3000)
	before, accident := u.content("/d"), u.removeAll("/d")
	process, finish := u.interactive("undoing: 10%", "undo", "/d", "--yes", "--before", accident)
	u.ok(nil, process.Signal(os.Interrupt))
	if out, status := finish(); status != 0 && !strings.Contains(out, fmt.Sprint("To go on: pando undo /d --before ", accident)) {
		t.Errorf("status %d:\n%s", status, out)
	}
	u.pando(0, "", "undo", "/d", "--yes", "--before", accident)
	if u.content("/d") != before {
		t.Error("the directory is not as it was")
	}
}

// In a shared directory, neither API shows what the other one lets expire.
func TestLocksDoNotComeBack(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{Args: []string{"--snapshot-count=4"}}).Endpoint)
	u.pando(0, "", "share", "/s")
	lease, err := u.v3.Grant(u.ctx, 3600)
	u.ok(nil, err)
	u.ok(u.v3.Put(u.ctx, "/s/early-lease", "1", clientv3.WithLease(lease.ID)))
	u.ok(u.v2.Set(u.ctx, "/s/ttl", "1", client.SetOptions{TTL: time.Hour}))
	u.ok(u.v2.Set(u.ctx, "/s/session", "", client.SetOptions{TTL: time.Hour, Dir: true}))
	u.set("/s/session/inner/key", "1")
	u.ok(u.v3.Put(u.ctx, "/s/plain", "0", clientv3.WithLease(lease.ID)))
	u.set("/s/plain", "1")
	put, err := u.v3.Put(u.ctx, "/s/late-lease", "1", clientv3.WithLease(lease.ID))
	u.ok(nil, err)
	backup := filepath.Join(t.TempDir(), "backup")
	u.pando(0, "", "backup", backup)
	accident := u.removeAll("/s")
	u.pando(0, "nothing to do\n1 key with a TTL", "undo", "/s/session/inner", "--yes", "--before", accident)
	for _, args := range [][]any{
		{"--before", accident}, {"--from", backup}, {"--v3", "--before", put.Header.Revision + 1}, {"--v3", "--from", backup},
	} {
		u.pando(0, "4 keys with a TTL or a lease are left alone", append([]any{"undo", "/s", "--yes"}, args...)...)
		if got := u.pando(0, "", "get", "-r", "/s"); got != "/s/plain\t1\n" {
			t.Errorf("%v has brought back:\n%s", args, got)
		}
		u.removeAll("/s")
	}
	// Nor does an undo take away a lock that is held now.
	u.ok(u.v3.Put(u.ctx, "/s/held", "1", clientv3.WithLease(lease.ID)))
	u.ok(u.v2.Set(u.ctx, "/s/held2", "1", client.SetOptions{TTL: time.Hour}))
	u.pando(0, "nothing to do\n2 keys", "undo", "/s", "--yes", "--before", accident+1)
	u.pando(0, "nothing to do\n2 keys", "undo", "--v3", "/s", "--yes", "--before", put.Header.Revision+2)
}

func TestOddKeysStayText(t *testing.T) {
	t.Parallel()
	u := connect(t, server.Start(t, server.Options{}).Endpoint)
	const dir = "/it's\n\x1b[2J"
	u.set(dir+"/\xff?%2F", "\x1b]0;title\a\xfe")
	before, accident := u.content("/"), u.removeAll(dir)
	out := u.pando(1, `- /it's\n\x1b[2J/\xff?%2F`, "diff", "/", "--at", accident-1) +
		u.pando(0, `pando undo $'/it\'s\n\x1b[2J' --before`, "undo", dir, "--yes", "--before", accident)
	if regexp.MustCompile(`[^\t\n -~]`).MatchString(out) || u.content("/") != before {
		t.Errorf("the output is %q, and the keys are:\n%s", out, u.content("/"))
	}
}

func TestThePresentOfAnOlderServerIsNotThePast(t *testing.T) {
	t.Parallel()
	o := server.Options{Binary: server.Release(t, "1.0.0"), Client: server.FreeAddr(t)}
	s := server.Start(t, o)
	u := connect(t, s.Endpoint)
	index := u.set("/d/a", "old")
	backup := filepath.Join(t.TempDir(), "backup")
	u.pando(0, "", "backup", backup)
	u.set("/d/a", "new")
	u.pando(4, "cannot read the past", "get", "/d/a", "--at", index)
	u.pando(4, "cannot read the past", "undo", "/d", "--to", "1s", "--yes")
	u.pando(4, "cannot read the past", "get", "--v3", "/d/a", "--at", "1s")
	u.pando(0, "0 created, 1 changed", "undo", "/d", "--from", backup, "--yes")

	// After an upgrade, what the release has logged is within reach.
	accident := u.removeAll("/d")
	u.ok(nil, s.Stop())
	o.Binary, o.Dir = "", s.Dir
	server.Start(t, o)
	u.pando(0, "new\n", "get", "/d/a", "--at", index+1)
	u.pando(0, "1 created", "undo", "/d", "--before", accident, "--yes")
}

package recovery

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

func TestRecoverBesideAHealthyMajority(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		all := startCluster(t, secure, 3)
		a, c := all[0], all[2]
		for _, source := range [][]string{nil, {a.backup()}} {
			before := c.write("before")
			must.Succeed(t, c.Stop())
			c.offline(append([]string{"recover"}, source...)...)
			a.write("meanwhile")
			c.isRefused("`pando recover` is refused", "the next start is an ordinary one")
			c.start()
			c.has("first", "before", "meanwhile")
			if now := c.write("before"); now.cluster != before.cluster || now.member != before.member || len(c.kept()) > 0 {
				t.Errorf("the member was at %+v, is at %+v, and has kept %v", before, now, c.kept())
			}
		}
	})
}

// The other survivor has no leader. Two of three members are a quorum, but two of five are not.
func TestAnotherSurvivorRuns(t *testing.T) {
	t.Parallel()
	need.Long(t)
	for size, isQuorum := range map[int]bool{3: true, 5: false} {
		all := startCluster(t, false, size)
		a, b := all[0], all[1]
		kill(all...)
		b.Restart(t)
		server.AwaitAnswer(t, b.Endpoint+"/v2/keys/first", 200, "first")
		a.offline("recover")
		if isQuorum {
			a.isRefused("the cluster has a quorum")
			continue
		}
		a.start()
		a.has("first")
		b.Exits(t, 0, "removed")
	}
}

// The guide of 1.15.0 restores the same file on every member.
func TestRecoverOnASecondMachine(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		for name, c := range map[string]struct{ firstFromFile, secondFromFile, newDisks, otherSettings bool }{
			"two files":              {true, true, false, false},
			"two files on new disks": {true, true, true, false},
			"peers only in the data": {true, true, false, true},
			"a file, then its data":  {true, false, false, false},
			"its data, then a file":  {false, true, false, false},
			"two survivors":          {false, false, false, false},
		} {
			t.Run(name, func(t *testing.T) {
				all := startCluster(t, secure, 3)
				a, b := all[0], all[1]
				commands := map[bool][]string{false: {"recover"}, true: {"recover", a.backup()}}
				kill(all...)
				if c.newDisks {
					a.loseDisk()
					b.loseDisk()
				}
				if c.otherSettings {
					b.Options.Bootstrap = []string{}
				}
				a.offline(commands[c.firstFromFile]...)
				a.start()
				b.offline(commands[c.secondFromFile]...)
				b.isRefused("`pando recover` is refused", "run `pando rejoin`")
				if c.firstFromFile { // the service retries while the recovered member reboots
					a.Kill()
					b.isRefused("run `pando rejoin`")
					a.start()
				}
				a.write("new")
				b.rejoin(a)
				b.has("first", "new")
			})
		}
	})
}

// The events that look like a second recovery: an empty member waits for its quorum, and another
// server has a lost member's address.
func TestBystandersStopNoRecovery(t *testing.T) {
	t.Parallel()
	need.Long(t)
	all := startCluster(t, false, 3)
	a, b, c := all[0], all[1], all[2]
	file := a.backup()
	kill(all...)
	a.loseDisk()
	b.loseDisk()
	b.Restart(t)
	server.AwaitAnswer(t, b.peerURL()+"/members", 200, c.peerURL())
	server.Start(t, server.Options{Peer: c.Options.Peer, Bootstrap: []string{}, Args: []string{"--initial-advertise-peer-urls", "http://localhost:2380"}})
	a.offline("recover", file)
	a.start()
	a.has("first")
}

// A refused command keeps the order that was there.
func TestBadCommands(t *testing.T) {
	t.Parallel()
	a := startCluster(t, false, 1)[0]
	file := a.backup()
	damaged := filepath.Join(t.TempDir(), "damaged.snap")
	must.Succeed(t, os.WriteFile(damaged, must.Read(t, file)[:500], 0o600))
	for _, args := range [][]string{{"recover"}, {"recover", file}, {"rejoin", a.peerURL()}} {
		if out, status := server.TryPando(t, append(args, "--data-dir", a.Dir)...); status != 1 || !strings.Contains(out, "is running") {
			t.Errorf("pando %v on a running member exits with %d:\n%s", args, status, out)
		}
		if out, status := server.TryPando(t, append(args, "--data-dir", a.Dir+"x")...); status != 1 || !strings.Contains(out, "no such file") {
			t.Errorf("pando %v on a missing directory exits with %d:\n%s", args, status, out)
		}
	}
	a.write("later")
	a.Kill()
	a.offline("recover")
	a.fails("damaged.snap", "recover", damaged)
	a.fails("no such file", "recover", file+"x")
	a.fails("a token is required", "rejoin")
	a.fails("the token is wrong", "rejoin", "pando1_abc")
	a.fails("http://", "rejoin", "10.0.0.1:2380")
	a.fails("ftp://", "rejoin", "ftp://10.0.0.1:2380")
	newMachine(t, "empty", false).fails("there is no log", "recover")
	a.start()
	a.has("first", "later")
}

// A member that waits for its cluster has no open log. `systemctl start` would do nothing after the command.
func TestWaitingMemberCountsAsRunning(t *testing.T) {
	t.Parallel()
	a := newMachine(t, "a", false)
	a.Options.Bootstrap = []string{"--repair", "--initial-cluster", "a=" + a.peerURL() + ",b=http://" + server.FreeAddr(t)}
	a.Restart(t)
	server.AwaitAnswer(t, a.peerURL()+"/members", 503, "starting")
	if out, status := server.TryPando(t, "rejoin", a.peerURL(), "--data-dir", a.Dir); status != 1 || !strings.Contains(out, "is running") {
		t.Errorf("the command exits with %d:\n%s", status, out)
	}
}

func TestRejoinOfTheOtherKind(t *testing.T) {
	need.Long(t)
	t.Parallel()
	plain, secure := startCluster(t, false, 1)[0], startCluster(t, true, 1)[0]
	token := secure.Token(t)
	kill(plain, secure)
	plain.offline("rejoin", token)
	secure.offline("rejoin", plain.peerURL())
	for _, m := range []*machine{plain, secure} {
		m.isRefused("of the other kind")
		must.Succeed(t, os.Remove(filepath.Join(m.Dir, "next-start")))
		m.start()
		m.has("first")
	}
}

func TestLinksAreRefused(t *testing.T) {
	t.Parallel()
	a := startCluster(t, false, 1)[0]
	a.Kill()
	for _, name := range []string{"member", "member/wal"} {
		path, elsewhere := filepath.Join(a.Dir, name), filepath.Join(t.TempDir(), "disk")
		must.Succeed(t, os.Rename(path, elsewhere), os.Symlink(elsewhere, path))
		if out, status := server.TryPando(t, "recover", "--data-dir", a.Dir); status != 1 || !strings.Contains(out, path+" is a link") {
			t.Errorf("the command exits with %d:\n%s", status, out)
		}
		must.Succeed(t, os.Remove(path), os.Rename(elsewhere, path))
	}
}

// Only the backup tells the machine with --init of the other machine.
func TestRecoverOnTheFounderComesSecond(t *testing.T) {
	t.Parallel()
	need.Long(t)
	all := startCluster(t, true, 2)
	a, b := all[0], all[1]
	file, saved := a.backup(), filepath.Join(t.TempDir(), "ca")
	kill(all...)
	must.Succeed(t, os.Rename(a.CertificateDir(), saved))
	for _, m := range all {
		m.loseDisk()
		m.offline("recover", file, "--ca", saved)
	}
	b.start()
	a.isRefused("already serves a cluster")
	a.isRefused("already serves a cluster") // a retry repeats the reason
	a.rejoin(b)
	a.has("first")
}

// The operator abandons a recovered cluster for another survivor, and follows the refusal's advice.
func TestChangeOfMind(t *testing.T) {
	t.Parallel()
	need.Long(t)
	all := startCluster(t, false, 3)
	a, b := all[0], all[1]
	kill(all...)
	a.offline("recover")
	for range 3 { // each start raises the term
		a.Kill()
		a.start()
		a.write("abandoned")
	}
	last := a.write("abandoned")
	b.offline("recover")
	b.isRefused("--bump-index N", "before it starts again")
	a.Kill()
	b.offline("recover", "--bump-index", fmt.Sprint(max(last.index, last.revision)+100_000_000))
	b.start()
	if now := b.writeAbove(last, "new"); now.term <= last.term {
		t.Errorf("the term was %d, and is %d", last.term, now.term)
	}
	a.rejoin(b)
	a.has("first", "new")
}

func TestSurvivorKeepsItsCA(t *testing.T) {
	t.Parallel()
	need.Long(t)
	a, other := startCluster(t, true, 1)[0], startCluster(t, true, 1)[0]
	program, saved := a.client(), filepath.Join(t.TempDir(), "ca")
	kill(a, other)
	a.fails("is not this member's CA", "recover", "--ca", other.CertificateDir())
	a.offline("recover", "--ca", a.CertificateDir())
	must.Succeed(t, os.Rename(a.CertificateDir(), saved))
	a.offline("recover", "--ca", saved)
	a.start()
	must.Return(t)(server.FetchOK(program, "GET", a.Endpoint+"/v2/keys/first", ""))
}

func TestWhatRecoverSays(t *testing.T) {
	t.Parallel()
	need.Long(t)
	all := startCluster(t, true, 2)
	a := all[0]
	file := a.backup()
	index, _, _ := strings.Cut(strings.TrimPrefix(server.Pando(t, "inspect", file), "index="), " ")
	written := time.Date(2026, 12, 25, 21, 30, 0, 0, time.UTC)
	must.Succeed(t, os.Chtimes(file, written, written))
	kill(all...)
	ofSurvivor, ofFile := a.offline("recover"), a.offline("recover", file)
	for _, text := range []string{"time of the backup", "restore that one", "has jumped"} {
		if strings.Contains(ofSurvivor, text) {
			t.Errorf("a survivor's command says %q:\n%s", text, ofSurvivor)
		}
	}
	for _, text := range []string{"time of the backup", "index " + index + ",", "2026-12-25T21:30:00Z", "will jump"} {
		if !strings.Contains(ofFile, text) {
			t.Errorf("a file's command does not say %q:\n%s", text, ofFile)
		}
	}
}

package recovery

import (
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// The survivor lacks the last writes, so a forced start would give out their indexes again.
func TestLostMajority(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		all := startCluster(t, secure, 3)
		a, b, c := all[0], all[1], all[2]
		before := b.write("shared")
		program := b.client()
		b.Kill()
		var last position
		for range 20 {
			last = a.write("missed")
		}
		kill(a, c)

		if out := b.offline("recover"); !strings.Contains(out, "only member") || !strings.Contains(out, "pando rejoin") {
			t.Errorf("the command says:\n%s", out)
		}
		b.start()
		now := b.writeAbove(last, "new")
		if now.cluster != before.cluster || now.member != before.member || now.term <= last.term {
			t.Errorf("the survivor was at %+v, and the cluster at %+v. It is now at %+v", before, last, now)
		}
		watch := fmt.Sprint(b.Endpoint, "/v2/keys/?wait=true&recursive=true&waitIndex=", last.index+1)
		if _, text, err := server.Fetch(program, http.MethodGet, watch, ""); !strings.Contains(text, `"errorCode":401`) {
			t.Errorf("a resumed watch gets %s (%v)", text, err)
		}

		c.Restart(t) // an old member returns
		c.Exits(t, 0, "removed", "pando rejoin")
		a.rejoin(b) // its --init is stale
		c.rejoin(b)
		a.keeps("missed")
		kill(all...)
		for _, m := range all {
			m.Restart(t)
		}
		for _, m := range all {
			m.Await(t)
			m.has("first", "shared", "new")
			if _, err := os.Stat(filepath.Join(m.Dir, "next-start")); err == nil || len(m.kept()) != 1 {
				t.Errorf("%s still has its order, or has kept %v", m.Name, m.kept())
			}
		}
	})
}

// The same backup is recovered twice. The second time, the old data shows how far the first has come.
func TestBackup(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		all := startCluster(t, secure, 3, withWALDir)
		a, b := all[0], all[1]
		file, program := a.backup(), a.client()
		last := a.write("accident")
		for range 2 {
			kill(all...)
			b.offline("recover", file)
			b.start()
			now := b.writeAbove(last, "new")
			if now.cluster == last.cluster {
				t.Errorf("a backup has kept the cluster ID")
			}
			a.rejoin(b)
			a.has("first", "new")
			must.Return(t)(server.FetchOK(program, http.MethodGet, a.Endpoint+"/v2/keys/new", ""))
			last = b.write("accident")
		}
		b.keeps("accident")
	})
}

// The new machines have no settings for a secure cluster, except for the URLs.
func TestSavedCA(t *testing.T) {
	need.Long(t)
	t.Parallel()
	old := startCluster(t, true, 1)[0]
	file, program := old.backup(), old.client()
	old.Kill()
	a, b := newMachine(t, "a", true), newMachine(t, "b", true)
	a.Options.Bootstrap, b.Options.Bootstrap = []string{}, []string{}
	a.fails("ca.crt", "recover", file, "--ca", t.TempDir())
	if out := a.offline("recover", file); !strings.Contains(out, "makes a new CA") {
		t.Errorf("without a CA, the command says:\n%s", out)
	}
	a.offline("recover", file, "--ca", old.CertificateDir())
	a.start()
	b.rejoin(a)
	must.Return(t)(server.FetchOK(program, http.MethodGet, b.Endpoint+"/v2/keys/first", ""))
}

// A service with --init has started on the new disk before the operator came, and has made another CA.
func TestSavedCAReplacesAnother(t *testing.T) {
	need.Long(t)
	t.Parallel()
	all := []*machine{startCluster(t, true, 1)[0], startCluster(t, true, 1)[0]}
	old, a := all[0], all[1]
	file, program := old.backup(), old.client()
	kill(all...)
	a.offline("recover", file, "--ca", old.CertificateDir())
	a.start()
	must.Return(t)(server.FetchOK(program, http.MethodGet, a.Endpoint+"/v2/keys/first", ""))
	managed.TLS(t, filepath.Join(a.kept()[0], "pki"), "ca")
}

func TestNewCA(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := startCluster(t, true, 1)[0]
	thief := a.client()
	a.Kill()
	must.Succeed(t, os.Rename(a.CertificateDir(), filepath.Join(t.TempDir(), "pki")))
	a.offline("recover", a.Dir)
	a.start()
	a.has("first")
	if _, err := server.FetchOK(thief, http.MethodGet, a.Endpoint+"/v2/keys/first", ""); err == nil {
		t.Error("a certificate of the old CA still works")
	}
}

func TestReplicaSurvives(t *testing.T) {
	need.Long(t)
	t.Parallel()
	all := startCluster(t, true, 2)
	voter, replica := all[0], all[1]
	last := voter.write("last")
	replica.has("first", "last")
	kill(all...)
	replica.offline("recover")
	replica.start()
	replica.writeAbove(last, "new")
	replica.AwaitVoters(t, 1, 1)
}

// The cluster still lists the member, so no removal and no addition is needed.
func TestRejoinReplacesAMember(t *testing.T) {
	need.Long(t)
	forBothKinds(t, func(t *testing.T, secure bool) {
		all := startCluster(t, secure, 3)
		a, c := all[0], all[2]
		before := c.write("first")
		c.Kill()
		address := a.peerURL()
		if secure {
			address = a.Token(t)
		}
		c.offline("rejoin", address)
		c.start()
		if now := c.write("first"); now.cluster != before.cluster || now.member == before.member {
			t.Errorf("the member was at %+v, and is at %+v", before, now)
		}
		if list := a.online("member", "list"); strings.Count(list, "\n") != 3 {
			t.Errorf("the members are:\n%s", list)
		}
	})
}

// The backup is older than the first v3 write.
func TestBackupWithoutV3(t *testing.T) {
	need.Long(t)
	t.Parallel()
	a := newMachine(t, "a", false)
	a.start()
	file := a.backup()
	a.write("x")
	last := a.write("x")
	must.Succeed(t, a.Stop())
	a.offline("recover", file)
	a.start()
	a.writeAbove(last, "new")
}

// None of these settings may found, join or restore anything against an order.
func TestOrderOutranksSettings(t *testing.T) {
	t.Parallel()
	need.Long(t)
	nobody := "http://" + server.FreeAddr(t)
	for name, flags := range map[string]func(m *machine) []string{
		"alone":     func(*machine) []string { return nil },
		"discovery": func(*machine) []string { return []string{"--discovery", nobody + "/v2/keys/token"} },
		"existing": func(m *machine) []string {
			return []string{"--initial-cluster", m.Name + "=" + m.peerURL() + ",x=" + nobody, "--initial-cluster-state", "existing", "--repair"}
		},
		"forced": func(*machine) []string { return []string{"--force-new-cluster"} },
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			all := startCluster(t, false, 2)
			a, b := all[0], all[1]
			file := a.backup()
			for _, source := range [][]string{nil, {file}} {
				kill(all...)
				a.Options.Bootstrap, b.Options.Bootstrap = flags(a), flags(b)
				a.offline(append([]string{"recover"}, source...)...)
				a.start()
				b.rejoin(a)
				kill(all...)
				a.Restart(t)
				b.start()
				a.Await(t)
				if b.has("first"); a.write("first").cluster != b.write("first").cluster {
					t.Error("there are two clusters")
				}
			}
		})
	}
}

// Other programs' files stay, and so does a log directory inside the data directory.
func TestOtherFilesStay(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		all := startCluster(t, secure, 3, func(m *machine) {
			m.Options.Args = []string{"--wal-dir", filepath.Join(m.Options.Dir, "wal")}
		})
		a, b := all[0], all[1]
		kill(all...)
		for _, m := range all {
			must.Succeed(t, os.WriteFile(filepath.Join(m.Dir, "notes.txt"), nil, 0o600))
		}
		a.offline("recover")
		a.start()
		b.rejoin(a)
		for _, m := range all[:2] {
			m.has("first")
			m.keeps("first")
			must.Read(t, filepath.Join(m.Dir, "notes.txt"))
		}
	})
}

// A registration whose TTL has run out during the outage can still be refreshed.
func TestGraceKeepsRegistrations(t *testing.T) {
	t.Parallel()
	need.Long(t)
	a := startCluster(t, false, 1)[0]
	expires := *server.Do(t, a.Endpoint, http.MethodPut, "/v2/keys/instance", "value", "1", "ttl", "5").Node.Expiration
	a.Kill()
	timing.Hold(time.Until(expires) + time.Second)
	a.offline("recover")
	a.Options.Args = []string{"--ttl-grace", "10m"}
	a.start()
	timing.Hold(3 * time.Second) // longer than the default grace
	if r := server.Do(t, a.Endpoint, http.MethodPut, "/v2/keys/instance", "refresh", "true", "prevExist", "true", "ttl", "5"); !r.OK() {
		t.Errorf("the refresh gets %v", r)
	}
}

func TestLastReleaseStartsOnTheResult(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		all := startCluster(t, secure, 3)
		a, b := all[0], all[1]
		kill(all...)
		a.offline("recover")
		a.start()
		b.rejoin(a)
		last := a.write("new")
		for _, m := range all[:2] {
			must.Succeed(t, m.Stop())
			m.Options.Binary = server.LastRelease(t)
		}
		a.Restart(t)
		b.start()
		b.writeAbove(last, "older")
		b.has("first", "new", "older")
	})
}

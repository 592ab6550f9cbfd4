package recovery

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// address is the argument of `pando rejoin` for a machine that the cluster still lists.
func (m *machine) address() string {
	if m.secure() {
		return m.Token(m.t)
	}
	return m.peerURL()
}

// staysOut runs `pando rejoin`. The start has to exit with the texts, and to move nothing.
func (m *machine) staysOut(address string, texts ...string) {
	m.t.Helper()
	before := len(m.kept())
	m.offline("rejoin", address)
	m.isRefused(append(texts, "Nothing was moved")...)
	if len(m.kept()) != before {
		m.t.Fatalf("%s has moved its data to %v", m.Name, m.kept())
	}
}

// c is lost, and the operator replaces b by mistake. TestRejoinReplacesAMember has the right machine.
func TestRejoinOfAMemberThatTheQuorumNeeds(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		all := startCluster(t, secure, 3)
		a, b, c := all[0], all[1], all[2]
		before, address := b.write("first"), a.address()
		kill(b, c)
		b.staysOut(address, "no leader without this member") // its data may be an old copy, which must not vote
		must.Succeed(t, os.Remove(filepath.Join(b.Dir, "next-start")))
		b.start()
		if now := b.writeAbove(before, "new"); now.member != before.member || len(b.kept()) > 0 {
			t.Errorf("the member was at %+v, is at %+v, and has kept %v", before, now, b.kept())
		}
		c.loseDisk()
		c.offline("rejoin", address)
		c.start()
		c.has("first", "new")
	})
}

// Without its CA's key, the member cannot ask the peers whether they are a quorum.
func TestTokenOfAClusterWithoutAQuorum(t *testing.T) {
	t.Parallel()
	need.Long(t)
	all := startCluster(t, true, 3)
	a, b, c := all[0], all[1], all[2]
	token := a.Token(t)
	kill(b, c)
	must.Succeed(t, os.Remove(filepath.Join(b.CertificateDir(), "ca.key")))
	b.staysOut(token, "has a quorum")
	c.start()
	a.write("new")
	b.start()
	b.has("first", "new")
}

func TestRejoinOfTheOnlyMember(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		a := startCluster(t, secure, 1)[0]
		address := a.address()
		a.Kill()
		a.staysOut(address, "no other member")
		must.Succeed(t, os.Remove(filepath.Join(a.Dir, "next-start")))
		a.start()
		a.has("first")
	})
}

// The order stays after each slip, because the old data must not start beside the recovered cluster.
func TestSlipsOfARejoin(t *testing.T) {
	forBothKinds(t, func(t *testing.T, secure bool) {
		need.Long(t)
		all := startCluster(t, secure, 2)
		a, b := all[0], all[1]
		file := a.backup()
		kill(all...)
		a.offline("recover", file)
		a.start()
		if secure {
			token := a.Token(t)
			a.online("token", "revoke", token)
			b.staysOut(token, "has been revoked")
		} else {
			b.staysOut(a.Endpoint, "no other member", "peer URL")
			b.staysOut(a.peerURL(), "pando member add b "+b.peerURL())
		}
		address := a.invite(b)
		a.Kill()
		b.staysOut(address, "no other member")
		a.start()
		a.write("new")
		b.start()
		b.has("first", "new")
	})
}

func TestKeptDataBringsItsCA(t *testing.T) {
	t.Parallel()
	need.Long(t)
	a, other := startCluster(t, true, 1)[0], startCluster(t, true, 1)[0]
	a.write("own")
	program := a.client()
	a.Kill()
	a.Options.Name = "guest"
	a.rejoin(other)
	kill(a, other)
	a.offline("recover", a.kept()[0])
	a.start()
	must.Return(t)(server.FetchOK(program, http.MethodGet, a.Endpoint+"/v2/keys/own", ""))
}

func TestWrongDirectories(t *testing.T) {
	t.Parallel()
	a := startCluster(t, false, 1, withWALDir)[0]
	file := a.backup()
	a.Kill()
	parent, member := filepath.Dir(a.Dir), filepath.Join(a.Dir, "member")
	for _, dir := range []string{member, filepath.Join(member, "snap"), parent, filepath.Dir(parent), a.Options.Args[1]} {
		wrong := newMachine(t, "wrong", false)
		wrong.Options.Dir = dir
		wrong.fails("is not a data directory", "rejoin", a.peerURL())
		wrong.fails("is not a data directory", "recover", file)
	}
	for _, name := range []string{"lost+found/x", "ca/ca.crt", "pki/ca.crt", "pando.snap", ".keep/old/member/snap/x"} {
		fresh := newMachine(t, "fresh", false)
		path := filepath.Join(fresh.Options.Dir, name)
		must.Succeed(t, os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, must.Read(t, file), 0o600))
		fresh.offline("recover", file)
		if out := fresh.offline("rejoin", a.peerURL()); !strings.Contains(out, "pando member add") {
			t.Errorf("the command says:\n%s", out)
		}
	}
}

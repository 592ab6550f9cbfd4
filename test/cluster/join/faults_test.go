//go:build long

package join

import (
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/internal/security/ca"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// slowElections keep a busy machine from making a live member look silent.
var slowElections = []string{"--election-timeout", "2500"}

func idOf(t *testing.T, m *managed.Member, name string) string {
	t.Helper()
	members := list(t, m)
	i := slices.IndexFunc(members, func(l listed) bool { return l.Name == name })
	if i < 0 {
		t.Fatalf("%s is not among %+v", name, members)
	}
	return members[i].ID
}

// write puts a key, and tries again while the cluster elects a leader.
func write(t *testing.T, m *managed.Member, key string) {
	t.Helper()
	c := managed.HTTP(t, m.Root(t))
	server.Eventually(t, "a write succeeds", func() error {
		if status, text := send(c, http.MethodPut, m.Endpoint+"/v2/keys"+key, "value=1"); status/100 != 2 {
			return fmt.Errorf("%d: %s", status, text)
		}
		return nil
	})
}

func TestTheFirstMemberLosesItsDisk(t *testing.T) {
	t.Parallel()
	members := managed.Start(t, 3, slowElections...)
	a, b, c := members[0], members[1], members[2]
	b.AwaitVoters(t, 3, 3)
	write(t, a, "/before")
	token, old := c.Token(t), idOf(t, b, a.Name)
	managed.Join(t, b.Name, token).Exits(t, 1, "is running and answers")

	a.Kill()
	lost := filepath.Join(t.TempDir(), "lost")
	must.Succeed(t, os.CopyFS(lost, os.DirFS(a.Dir)))
	must.Succeed(t, os.RemoveAll(filepath.Join(a.Dir, "member")))
	a.Options.Bootstrap = []string{"--init", "--repair=false"}
	a.Restart(t)
	a.Exits(t, 1, "its data is gone", "--join TOKEN")

	a.Options.Bootstrap = []string{"--join", token, "--repair=false"}
	other := a.Options
	other.Name = "other"
	managed.Launch(t, other).Exits(t, 1, "start with --name "+a.Name)
	a.Restart(t)
	a.Await(t)
	b.AwaitVoters(t, 3, 3)
	if id := idOf(t, a, a.Name); id == old {
		t.Errorf("the ID is still %s", id)
	}
	expect(t, http.StatusOK, managed.HTTP(t, a.Root(t)), http.MethodGet, a.Endpoint+"/v2/keys/before", "")

	// The old disk does not come back as a second member of that name.
	managed.Launch(t, server.Options{Name: a.Name, Dir: lost, Bootstrap: []string{"--init"}}).Exits(t, 0, "removed")
}

func TestMembersMove(t *testing.T) {
	t.Parallel()
	move := func(m *managed.Member) *managed.Member {
		m.Kill()
		o := m.Options
		o.Client, o.Peer = "", ""
		m = managed.Launch(t, o)
		m.AwaitLog(t, "the cluster has its new peer URLs", "ready to serve")
		return m
	}
	a := move(managed.Start(t, 1)[0])
	b := managed.Join(t, "b", a.Token(t))
	b.Await(t)
	b = move(b)
	if members := a.Pando(t, "member", "list"); !strings.Contains(members, a.Peer) || !strings.Contains(members, b.Peer) {
		t.Errorf("the members are\n%s", members)
	}
	write(t, b, "/x")
}

func TestManyJoinAtOnce(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1, slowElections...)[0]
	file := filepath.Join(t.TempDir(), "token")
	must.Succeed(t, os.WriteFile(file, []byte(a.Token(t)+"\r\n"), 0o600))
	var joiners []*managed.Member
	for _, name := range []string{"b", "c", "d", "e", "twin", "twin"} {
		joiners = append(joiners, managed.Join(t, name, "@"+file, slowElections...))
	}
	server.Until(t, "one of the twins is refused", func() bool { return !joiners[4].Running() || !joiners[5].Running() })
	joiners = slices.DeleteFunc(joiners, func(m *managed.Member) bool { return !m.Running() })
	if len(joiners) != 5 {
		t.Fatalf("%d have joined", len(joiners))
	}
	app := certify(t, a, "app", "--allow", "*")
	for _, m := range joiners {
		m.Await(t)
		expect(t, http.StatusOK, clientOf(t, app, "app"), http.MethodPost, m.Endpoint+"/v3/kv/put", putV3(m.Name))
	}
	a.AwaitVoters(t, 5, 6)
}

// crashAt kills a member as soon as a file exists.
func crashAt(t *testing.T, m *managed.Member, file string) {
	t.Helper()
	server.Until(t, file+" exists", func() bool {
		_, err := os.Stat(filepath.Join(m.Dir, file))
		return err == nil
	})
	m.Kill()
}

func TestCrashesWhileStarting(t *testing.T) {
	t.Parallel()
	a := managed.Launch(t, server.Options{Name: "a", Bootstrap: []string{"--init"}})
	steps := []string{"pki", "pki/root.crt", "member", "member/wal", "member/snap/db"}
	for _, file := range steps {
		crashAt(t, a, file)
		a.Restart(t)
	}
	a.Await(t)
	token := a.Token(t)
	b := managed.Join(t, "b", token)
	for _, file := range steps {
		crashAt(t, b, file)
		b.Restart(t)
	}
	b.Await(t)
	b.AwaitVoters(t, 1, 2)
	expect(t, http.StatusUnauthorized, clientOf(t, certify(t, b, "x"), "x"), http.MethodGet, b.Endpoint+"/v2/keys/", "")
}

// halfJoin leaves a member that has been admitted and has no log: the log's directory is a file.
func halfJoin(t *testing.T, name, token string) *managed.Member {
	t.Helper()
	obstacle := filepath.Join(t.TempDir(), "wal")
	must.Succeed(t, os.WriteFile(obstacle, nil, 0o600))
	m := managed.Join(t, name, token, "--wal-dir", obstacle)
	m.Exits(t, 1, "admitted to the cluster")
	must.Succeed(t, os.Remove(obstacle))
	return m
}

func TestHalfAddedMembersBlockNothing(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	token := a.Token(t)
	kept, wiped := halfJoin(t, "kept", token), halfJoin(t, "wiped", token)
	b, c := managed.Join(t, "b", token), managed.Join(t, "c", token)
	a.AwaitVoters(t, 3, 5)

	must.Succeed(t, os.RemoveAll(wiped.Dir))
	wiped.Restart(t)
	wiped.Await(t)

	// It goes on without a token, although it was never told of b and c, and one of them leads.
	b.Await(t)
	c.Await(t)
	a.Pando(t, "token", "revoke", token)
	id, err := strconv.ParseUint(idOf(t, a, "b"), 10, 64)
	must.Succeed(t, err)
	server.Eventually(t, "b leads", func() error {
		body := fmt.Sprintf(`{"targetID":"%d"}`, id)
		send(managed.HTTP(t, a.Root(t)), http.MethodPost, a.Endpoint+"/v3/maintenance/transfer-leadership", body)
		if _, text := send(managed.HTTP(t, a.Root(t)), http.MethodGet, a.Endpoint+"/v2/stats/self", ""); strings.Contains(text, "StateLeader") {
			return fmt.Errorf("a still leads")
		}
		return nil
	})
	kept.Restart(t)
	kept.Await(t)
	kept.AwaitVoters(t, 5, 5)
}

func TestRevocationClosesConnections(t *testing.T) {
	t.Parallel()
	members := managed.Start(t, 2)
	a, b := members[0], members[1]
	me := clientOf(t, certify(t, a, "root"), "root")
	me.Timeout = 0
	watch, err := me.Get(b.Endpoint + "/v2/keys/x?wait=true")
	must.Succeed(t, err)
	defer watch.Body.Close()
	a.Pando(t, "cert", "revoke", "root")
	if _, err := io.ReadAll(watch.Body); err == nil {
		t.Error("the watch has ended as if it were complete")
	}
	b.Pando(t, "set", "/x", "1")
}

var memberEnd = regexp.MustCompile(`pando_certificate_expiration_timestamp_seconds\{certificate="member",user=""\} (\S+)`)

func endOf(t *testing.T, m *managed.Member, root *tls.Config) time.Time {
	t.Helper()
	found := memberEnd.FindStringSubmatch(expect(t, http.StatusOK, managed.HTTP(t, root), http.MethodGet, m.Endpoint+"/metrics", ""))
	if found == nil {
		t.Fatal("no metric says when the certificate expires")
	}
	seconds, err := strconv.ParseFloat(found[1], 64)
	must.Succeed(t, err)
	return time.Unix(int64(seconds), 0)
}

// writeAcrossRenewals writes on a kept connection and on fresh ones, until a moment has passed and
// the member serves a certificate that outlasts it. The served one may be one renewal behind the
// file, no more; internal/cluster/start/enroll tests when the file is renewed.
func writeAcrossRenewals(t *testing.T, m *managed.Member, root *tls.Config, moment time.Time) {
	t.Helper()
	var previous, newest, served time.Time // when certificates expire
	noting := root.Clone()
	noting.VerifyConnection = func(s tls.ConnectionState) error {
		served = s.PeerCertificates[0].NotAfter
		return nil
	}
	kept, fresh := managed.HTTP(t, root), managed.HTTP(t, noting)
	fresh.Transport.(*http.Transport).DisableKeepAlives = true
	server.Until(t, "the first certificates have expired and are replaced", func() bool {
		timing.Hold(20 * time.Millisecond)
		file, err := ca.Dir(m.CertificateDir()).Certificate(ca.ServerPair)
		must.Succeed(t, err)
		if file.NotAfter.After(newest) {
			previous, newest = newest, file.NotAfter
		}
		passed := time.Now().After(moment.Add(time.Second))
		for _, client := range []*http.Client{kept, fresh} {
			expect(t, http.StatusOK, client, http.MethodPost, m.Endpoint+"/v3/kv/put", putV3("x"))
		}
		if served.Before(previous) {
			t.Errorf("the served certificate expires at %s, the last two in the file at %s and %s", served, previous, newest)
		}
		return t.Failed() || passed && served.After(moment)
	})
}

func TestRenewal(t *testing.T) {
	t.Parallel()
	// Only the joins need the clock: a member may stall for two thirds of this time.
	const lifetime = 12 * time.Second
	began := time.Now()
	members := managed.Start(t, 3, "--cert-lifetime", lifetime.String(), "--voters", "1")
	a, b, c := members[0], members[1], members[2]
	b.Kill()
	c.Kill()
	must.Succeed(t, os.Remove(filepath.Join(c.CertificateDir(), "ca.key")))
	root := a.Root(t)
	root.Time = func() time.Time { return began } // a member that stalls renews late
	last := endOf(t, a, root)
	for _, m := range members[1:] {
		old, err := ca.Dir(m.CertificateDir()).Certificate(ca.MemberPair)
		must.Succeed(t, err)
		last = slices.MaxFunc([]time.Time{last, old.NotAfter}, time.Time.Compare)
	}
	watch, err := managed.HTTP(t, root).Get(a.Endpoint + "/v2/keys/done?wait=true")
	must.Succeed(t, err)
	defer watch.Body.Close()

	writeAcrossRenewals(t, a, root, last)
	if now := endOf(t, a, root); !now.After(last) {
		t.Errorf("the certificate still expires at %s", now)
	}
	write(t, a, "/done")
	if text, err := io.ReadAll(watch.Body); !strings.Contains(string(text), "/done") {
		t.Errorf("the watch did not last: %s, %v", text, err)
	}

	b.Restart(t)
	b.AwaitLog(t, "expired while it was off", "ready to serve")
	c.Restart(t)
	c.Exits(t, 1, "has expired", "copy ca.key from another member", "pando rejoin")
	copyCA(t, a, c.Dir)
	c.Restart(t)
	c.Await(t)
}

func TestAUserThatWasThereBeforeStays(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	a.Etcdctl(t, "user", "add", "ann", "--no-password")
	ann := clientOf(t, certify(t, a, "ann", "--allow", "a/"), "ann")
	expect(t, http.StatusOK, ann, http.MethodPost, a.Endpoint+"/v3/kv/put", putV3("a/1"))
	expect(t, http.StatusCreated, ann, http.MethodPut, a.Endpoint+"/v2/keys/a/1", "value=1")
	a.Pando(t, "cert", "revoke", "ann")
	if got := a.Etcdctl(t, "user", "get", "ann") + a.Pando(t, "user", "get", "ann"); strings.Contains(got, "cert-ann") {
		t.Errorf("the role is left:\n%s", got)
	}
}

//go:build long

package repair

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"strings"
	"testing"
	"time"

	"pando/client"
	"pando/test/harness/certs"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

const longLife = 90 * 24 * time.Hour

var lifeFlags = []string{"--repair", "--backup-every=1s", fmt.Sprint("--backup-keep=", keptBackups)}

// life is a cluster of three with TLS, and a program that uses it as the user app.
type life struct {
	t       *testing.T
	elder   *managed.Member // never restarts
	patient *managed.Member // is repaired in each round
	watcher *server.Server
	files   string // the directory with app's certificate

	// issue replaces the certificates that an operator has to renew, and returns their kinds.
	issue func(lifetime time.Duration) (kinds []string)

	root *tls.Config
	http *http.Client
	v2   *client.Client
}

// beginWithInit starts members that renew their own certificates every ten seconds.
func (l *life) beginWithInit() {
	members := managed.Start(l.t, 3, append([]string{"--cert-lifetime=30s"}, lifeFlags...)...)
	l.issue = func(lifetime time.Duration) []string {
		l.elder.Pando(l.t, "cert", "app", "--out", l.files, "--allow-read", "/watched", "--ttl", lifetime.String())
		// The notice goes by the lifetime of the user's newest certificate. A long one that is never
		// installed makes a short one overdue at once, instead of only for its last fraction of a second.
		if lifetime < longLife {
			l.elder.Pando(l.t, "cert", "app", "--out", l.t.TempDir(), "--ttl", longLife.String())
		}
		return []string{"client"}
	}
	l.connect(members, members[0].Root(l.t))
}

func (l *life) beginWithFlags() {
	t := l.t
	ca := certs.NewAuthority(t, "ca")
	certs.Copy(t, l.files+"/ca.crt", ca.File)
	installed := func(name string) certs.Pair {
		return certs.Pair{Cert: l.files + "/" + name + ".crt", Key: l.files + "/" + name + ".key"}
	}
	l.issue = func(lifetime time.Duration) []string {
		for _, name := range []string{"app", "member"} {
			pair := ca.Sign(t, certs.Leaf{Name: name, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(lifetime)})
			certs.Copy(t, installed(name).Key, pair.Key)
			certs.Copy(t, installed(name).Cert, pair.Cert)
		}
		return []string{"client", "server", "member"}
	}
	l.issue(longLife)
	peers := []string{server.FreeAddr(t), server.FreeAddr(t), server.FreeAddr(t)}
	founders := fmt.Sprintf("--initial-cluster=m0=https://%s,m1=https://%s,m2=https://%s", peers[0], peers[1], peers[2])
	var members []*managed.Member
	for i, peer := range peers {
		dir := t.TempDir() + "/data"
		members = append(members, managed.Launch(t, server.Options{
			Name: fmt.Sprint("m", i), Dir: dir, Peer: peer, Bootstrap: []string{founders, "--backup-dir", dir + "/backups"},
			Args: append(ca.MutualFlags(installed("member")), lifeFlags...),
		}))
	}
	for _, m := range members {
		m.Await(t)
	}
	l.connect(members, ca.Client(ca.Sign(t, certs.Leaf{Name: "root"})))
}

func (l *life) connect(members []*managed.Member, root *tls.Config) {
	l.elder, l.patient, l.root, l.http = members[0], members[2], root, managed.HTTP(l.t, root)
	l.awaitVoters()
	var err error
	l.v2, err = client.New(client.Config{Endpoints: []string{l.elder.Endpoint}, TLS: root, Timeout: server.Patience})
	must.Succeed(l.t, err)
	server.Eventually(l.t, "a share", func() error { return l.v2.Share(l.t.Context(), "/shared", "") })
}

func (l *life) awaitVoters() {
	server.Until(l.t, "three members vote", func() bool {
		list, _ := server.FetchOK(l.http, http.MethodPost, l.elder.Endpoint+"/v3/cluster/member/list", "{}")
		return strings.Count(list, "clientURLs") == 3 && !strings.Contains(list, "isLearner")
	})
}

func (l *life) metrics() string {
	page, err := server.FetchOK(l.http, http.MethodGet, l.elder.Endpoint+"/metrics", "")
	must.Succeed(l.t, err)
	return page
}

// appClient presents the certificate that app has now, and keeps no connection.
func (l *life) appClient() *http.Client {
	transport := &http.Transport{TLSClientConfig: managed.TLS(l.t, l.files, "app"), DisableKeepAlives: true}
	return &http.Client{Transport: transport, Timeout: server.Patience}
}

// startWatcher starts exec-watch with a short certificate. The command knows only the patient, so it
// needs a valid certificate after each repair.
func (l *life) startWatcher() {
	timing.Outrun(l.t, shortLife, func(timer *timing.Timer) error {
		if l.watcher != nil {
			l.watcher.Kill()
		}
		l.issue(timer.Length + time.Second)
		l.watcher = server.LaunchCommand(l.t, "exec-watch", exec.Command(server.Build(l.t),
			"--no-sync", "--endpoints", l.patient.Endpoint,
			"--ca-file", l.files+"/ca.crt", "--cert-file", l.files+"/app.crt", "--key-file", l.files+"/app.key",
			"exec-watch", "/watched", "--", "printenv", "ETCD_WATCH_VALUE"))
		server.Until(l.t, "exec-watch runs", func() bool { return l.watcherSees("the first value") == nil || timer.Late() != nil })
		return timer.Late()
	})
}

// watcherSees writes a text to the watched key, unless exec-watch has printed that text.
func (l *life) watcherSees(text string) error {
	if strings.Contains(l.watcher.Log(), text) {
		return nil
	}
	_, err := l.v2.Set(l.t.Context(), "/watched", text, client.SetOptions{})
	return fmt.Errorf("exec-watch has not printed %q (the write's error: %v)", text, err)
}

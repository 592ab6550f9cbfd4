//go:build long

package patroni

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"pando/internal/monitoring/warnings"
	"pando/test/harness/certs"
	"pando/test/harness/cluster"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// day is a cluster with TLS and passwords. Only v2 has the user app.
type day struct {
	t      *testing.T
	ca     *certs.Authority
	pandos *cluster.Cluster
}

func (d day) endpoints() string { return strings.Join(cluster.Endpoints(d.pandos.Members()), ",") }

func (d day) args(user, command string) []string {
	return append([]string{"--endpoints", d.endpoints(), "--ca-file", d.ca.File, "-u", user + ":secret"}, strings.Fields(command)...)
}

func (d day) pando(user string, commands ...string) {
	d.t.Helper()
	for _, command := range commands {
		server.Pando(d.t, d.args(user, command)...)
	}
}

func (d day) etcdctl(commands ...string) {
	d.t.Helper()
	for _, command := range commands {
		etcdctl(d.t, d.pandos, "3", "--cacert "+d.ca.File+" "+command)
	}
}

// startSecure starts a day's cluster, which has no passwords yet.
func startSecure(t *testing.T, program cluster.Binary) day {
	ca := certs.NewAuthority(t, "ca")
	pair := ca.Sign(t, certs.Leaf{Name: "member"})
	return day{t, ca, cluster.Start(t, cluster.Options{
		Size: 3, Binary: program, Direct: true, TLS: ca.Client(), PeerTLS: true,
		Args: slices.Concat(pair.Flags(), pair.PeerFlags("--peer-trusted-ca-file", ca.File, "--peer-client-cert-auth")),
	})}
}

func beginDay(t *testing.T) day {
	d := startSecure(t, cluster.Binary{})
	d.etcdctl("user add root:secret", "user grant-role root root", "user add patroni:secret", "role add patroni",
		"role grant-permission patroni --prefix=true readwrite /service/", "user grant-role patroni patroni", "auth enable")
	d.protectV2()
	return d
}

func (d day) protectV2() {
	d.pando("root", "user add root:secret", "role add service", "role grant service --path /service/* --readwrite",
		"user add patroni:secret", "user grant patroni --roles service", "user add app:secret", "user grant app --roles service",
		"role grant service --path /_locks/* --readwrite", "auth enable", "role remove guest")
}

// startDatabase starts a Patroni of its own cluster, because the APIs have separate keys.
func (d day) startDatabase(api string) *member {
	m := d.newMember(api)
	m.start()
	return m
}

// newMember prepares a Patroni that connects with TLS.
func (d day) newMember(api string) *member {
	m := newMembers(d.t, api, strings.ReplaceAll(d.endpoints(), "https://", ""), 1)[0]
	ca, err := os.ReadFile(d.ca.File)
	must.Succeed(d.t, err)
	must.Succeed(d.t, os.WriteFile(m.Dir+"/ca.crt", ca, 0o644))
	settings, err := os.ReadFile(m.file())
	must.Succeed(d.t, err)
	secure := strings.Replace(string(settings), "  hosts:", "  protocol: https\n  cacert: "+m.Dir+"/ca.crt\n  hosts:", 1)
	must.Succeed(d.t, os.WriteFile(m.file(), []byte(secure), 0o644))
	return m
}

// work does what operators, cron jobs and monitors do.
func (d day) work() {
	d.etcdctl("--user patroni:secret endpoint health")
	d.pando("app", "set /service/app/a 1", "ls /service/app", "export /service/app", "rm /service/app/a", "ls /service/app",
		"lock /service/job -- true")
	d.pando("patroni", "ls --v3 /service")
	server.TryPando(d.t, d.args("app", "status")...) // a busy machine may have a problem
	d.pando("root", "backup "+filepath.Join(d.t.TempDir(), "backup"))
	for _, m := range d.pandos.Members() {
		_, err := server.FetchOK(server.HTTPClient(d.ca.Client()), http.MethodGet, m.Endpoint+"/metrics", "")
		must.Succeed(d.t, err)
	}
}

// timeline returns the entries of all members.
func (d day) timeline() []warnings.Entry {
	var list struct {
		Recent []warnings.Entry
		Gaps   []any
	}
	server.Eventually(d.t, "every member gives its list", func() error {
		text, err := server.FetchOK(server.HTTPClient(d.ca.Client()), http.MethodGet,
			d.pandos.Members()[0].Endpoint+"/v2/top?recent=1h", "", "Authorization", server.BasicAuth("root:secret"))
		if err != nil || json.Unmarshal([]byte(text), &list) != nil || len(list.Gaps) > 0 {
			return fmt.Errorf("%s, %v", text, err)
		}
		return nil
	})
	return list.Recent
}

// busyMachine matches the warnings that are true of an overloaded test machine.
var busyMachine = regexp.MustCompile(`slow|did not run|does not answer|timed out|no leader|leader changed|no quorum|is back`)

func TestAnOrdinaryDayLeavesNoWarning(t *testing.T) {
	t.Parallel()
	d := beginDay(t)
	databases := []*member{d.startDatabase("etcd"), d.startDatabase("etcd3")}
	d.etcdctl("--user patroni:secret lock --ttl 5 /service/job sleep 1")
	for _, m := range databases {
		(&database{t: t, pandos: d.pandos}).await("a primary with "+m.API, func() error {
			s, err := m.status()
			if !s.leads() {
				return fmt.Errorf("%v, %v", s, err)
			}
			return nil
		})
	}
	d.work()
	server.Until(t, "only Patroni's lease is left", func() bool {
		return strings.Contains(server.RealEtcdctl(t, "3", "--endpoints", d.endpoints(), "--cacert", d.ca.File,
			"--user", "root:secret", "lease", "list"), "found 1 leases")
	})
	restarts := time.Now()
	for _, m := range d.pandos.Members() {
		m.Stop()
		m.Launch() // Start would read a key without a password
		server.Until(t, m.Name+" is healthy", m.Healthy)
	}
	for _, m := range databases {
		m.ctl("pause", "--wait") // returns once Patroni has read and written again
	}

	entries := d.timeline()
	for _, e := range entries {
		// A restart ends Patroni's token. While one of its threads logs in again, the other sends no token.
		duringLogin := strings.Contains(e.Message, "user name is empty") && e.First.After(restarts)
		if !e.Routine && !duringLogin && !busyMachine.MatchString(e.Message) {
			t.Errorf("%s: %s  %s", e.Member, e.Message, e.Details)
		}
	}
	out, _ := server.TryPando(t, d.args("root", "status --since 1h")...)
	t.Log(out)
	if strings.Count(out, "shutting down") != 3 || strings.Count(out, "has stopped") >= 3 { // a stalled peer may report late
		t.Error("the timeline does not have each restart once")
	}
}

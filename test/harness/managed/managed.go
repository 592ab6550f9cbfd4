// Package managed runs self-managed clusters for tests: members that are started with --init and
// --join, and the commands that a user types on their machines.
//
//	members := managed.Start(t, 3)
//	members[0].Pando(t, "set", "/x", "1")        // as root, after eval "$(pando env)"
//	members[1].Kill()
//	members[1].Restart(t)                         // with the same command line
package managed

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// Member is a member's process. The test's goroutine calls its methods.
type Member struct {
	*server.Server
	Name string
	// Options are what it was started with. Restart uses them again.
	Options server.Options
}

// Start runs a cluster of n members, called m1, m2 and so on, each with the further flags. It returns
// when all of them serve. They may not all vote yet.
func Start(t testing.TB, n int, flags ...string) []*Member {
	t.Helper()
	members := []*Member{Launch(t, server.Options{Name: "m1", Bootstrap: []string{"--init"}, Args: flags})}
	members[0].Await(t)
	if n == 1 {
		return members
	}
	token := members[0].Token(t)
	for i := 2; i <= n; i++ {
		members = append(members, Join(t, fmt.Sprintf("m%d", i), token, flags...))
	}
	for _, m := range members {
		m.Await(t)
	}
	return members
}

// Join starts a member with --join on an empty directory, and waits for nothing.
func Join(t testing.TB, name, token string, flags ...string) *Member {
	t.Helper()
	return Launch(t, server.Options{Name: name, Bootstrap: []string{"--join", token}, Args: flags})
}

// Launch starts a member whose Bootstrap is --init or --join, and waits for nothing. It gets a
// directory and addresses where the options have none.
func Launch(t testing.TB, o server.Options) *Member {
	t.Helper()
	if o.Dir == "" {
		o.Dir = filepath.Join(t.TempDir(), "data")
	}
	for _, address := range []*string{&o.Client, &o.Peer} {
		if *address == "" {
			*address = server.FreeAddr(t)
		}
	}
	o.TLS, o.PeerTLS = new(tls.Config), true // there is no CA yet: Await takes the place of Ready
	return &Member{Server: server.Launch(t, o), Name: o.Name, Options: o}
}

// Await waits until the member serves clients.
func (m *Member) Await(t testing.TB) {
	t.Helper()
	m.AwaitLog(t, "ready to serve client requests")
}

// AwaitVoters waits until the member knows of so many members, and so many of them vote.
func (m *Member) AwaitVoters(t testing.TB, voters, all int) {
	t.Helper()
	root := HTTP(t, m.Root(t))
	server.Eventually(t, fmt.Sprintf("%d of %d members vote", voters, all), func() error {
		list, err := server.FetchOK(root, http.MethodPost, m.Endpoint+"/v3/cluster/member/list", "{}")
		if strings.Count(list, `"ID"`) != all || strings.Count(list, `"isLearner":true`) != all-voters {
			return fmt.Errorf("the members are %s (%v)", list, err)
		}
		return nil
	})
}

// Restart starts a member that has ended again, and waits for nothing.
func (m *Member) Restart(t testing.TB) {
	t.Helper()
	m.Server = server.Launch(t, m.Options)
}

// Token returns what `pando token` prints.
func (m *Member) Token(t testing.TB, flags ...string) string {
	t.Helper()
	return strings.TrimSpace(m.Pando(t, append([]string{"token"}, flags...)...))
}

// Env returns the variables of `pando env`, and those by which commands find the member.
func (m *Member) Env(t testing.TB) []string {
	t.Helper()
	env := append([]string{"PANDO_DATA_DIR=" + m.Dir, "PATH=" + os.Getenv("PATH")}, server.PatientClient...)
	cmd := exec.CommandContext(t.Context(), server.Build(t), "env")
	cmd.Env = env
	for line := range strings.Lines(must(t, cmd)) {
		env = append(env, strings.ReplaceAll(strings.TrimPrefix(strings.TrimSpace(line), "export "), "'", ""))
	}
	return env
}

// Command returns a command of pando that talks to this member as root.
func (m *Member) Command(t testing.TB, args ...string) *exec.Cmd {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), server.Build(t), args...)
	cmd.Env = m.Env(t)
	return cmd
}

// Pando runs Command, which has to succeed, and returns what it prints.
func (m *Member) Pando(t testing.TB, args ...string) string {
	t.Helper()
	return must(t, m.Command(t, args...))
}

// Etcdctl is Pando for etcd's v3 client.
func (m *Member) Etcdctl(t testing.TB, args ...string) string {
	t.Helper()
	cmd := server.Etcdctl(t, args...)
	cmd.Env = slices.Concat(cmd.Env, m.Env(t))
	return must(t, cmd)
}

func must(t testing.TB, cmd *exec.Cmd) string {
	t.Helper()
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("%s: %v\n%s%s", strings.Join(cmd.Args, " "), err, out, &complaints)
	}
	return string(out)
}

// CertificateDir is where the member has the CA and its certificates.
func (m *Member) CertificateDir() string { return filepath.Join(m.Dir, "pki") }

// Root is how root connects.
func (m *Member) Root(t testing.TB) *tls.Config {
	t.Helper()
	return TLS(t, m.CertificateDir(), "root")
}

// TLS reads ca.crt, NAME.crt and NAME.key of a directory.
func TLS(t testing.TB, dir, name string) *tls.Config {
	t.Helper()
	pair, err := tls.LoadX509KeyPair(filepath.Join(dir, name+".crt"), filepath.Join(dir, name+".key"))
	if err != nil {
		t.Fatal(err)
	}
	issuer, err := os.ReadFile(filepath.Join(dir, "ca.crt"))
	if err != nil {
		t.Fatal(err)
	}
	c := &tls.Config{RootCAs: x509.NewCertPool(), Certificates: []tls.Certificate{pair}}
	c.RootCAs.AppendCertsFromPEM(issuer)
	return c
}

// HTTP returns a client whose connections end with the test.
func HTTP(t testing.TB, c *tls.Config) *http.Client {
	transport := &http.Transport{TLSClientConfig: c}
	t.Cleanup(transport.CloseIdleConnections)
	return &http.Client{Transport: transport, Timeout: server.Patience}
}

//go:build long

package join

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"pando/internal/cluster/start/enroll"
	"pando/internal/security/access"
	"pando/internal/wait"
	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func copyCA(t *testing.T, from *managed.Member, dataDir string) {
	t.Helper()
	must.Succeed(t, os.MkdirAll(filepath.Join(dataDir, "pki"), 0o700))
	for _, name := range []string{"ca.crt", "ca.key"} {
		text, err := os.ReadFile(filepath.Join(from.CertificateDir(), name))
		must.Succeed(t, err)
		must.Succeed(t, os.WriteFile(filepath.Join(dataDir, "pki", name), text, 0o644))
	}
}

func TestRestore(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	a.Pando(t, "set", "/app/x", "1")
	token, app, file := a.Token(t), certify(t, a, "app", "--allow", "/app/"), filepath.Join(t.TempDir(), "backup")
	a.Pando(t, "backup", file)
	a.Kill()
	if found := filesWith(t, filepath.Dir(file), "PRIVATE KEY"); found != nil {
		t.Errorf("the backup has a key")
	}
	for _, c := range []struct {
		name   string
		flags  []string
		oldCA  bool
		status int // of the old certificate
		cause  string
	}{
		{"a new CA", nil, false, 0, "fingerprint"},
		{"the old CA", nil, true, http.StatusOK, "unknown to the cluster"},
		{"with the member's flags", []string{"--name", a.Name, "--initial-advertise-peer-urls", a.Peer}, false, 0, "fingerprint"},
	} {
		t.Run(c.name, func(t *testing.T) {
			o := a.Options
			o.Dir = filepath.Join(t.TempDir(), "data")
			if c.oldCA {
				copyCA(t, a, o.Dir)
			}
			a.Pando(t, append([]string{"restore", file, "--data-dir", o.Dir}, c.flags...)...)
			m := managed.Launch(t, o)
			m.Await(t)
			expect(t, c.status, clientOf(t, app, "app"), http.MethodGet, m.Endpoint+"/v2/keys/app/x", "")
			if got := m.Pando(t, "cert", "list"); strings.Contains(got, "needs a new certificate") == c.oldCA {
				t.Errorf("cert list: %s", got)
			}
			expect(t, http.StatusOK, clientOf(t, certify(t, m, "app"), "app"), http.MethodGet, m.Endpoint+"/v2/keys/app/x", "")
			if got := m.Pando(t, "cert", "list"); !strings.Contains(got, "expires") {
				t.Errorf("cert list after a new certificate: %s", got)
			}
			managed.Join(t, "b", token).Exits(t, 1, c.cause)
			if info, err := os.Stat(filepath.Join(m.CertificateDir(), "ca.key")); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("ca.key: %v, %v", info, err)
			}
		})
	}
}

// firstVerdict applies with a token until a starting member accepts or refuses it. It retries far
// sooner than `pando --join`, so that it asks in the member's first moments.
func firstVerdict(t *testing.T, m *managed.Member, text string) (status int) {
	t.Helper()
	token, err := enroll.ReadToken(text)
	must.Succeed(t, err)
	body, err := json.Marshal(map[string]any{
		"secret": token.Secret[:], "name": "early", "peerURLs": []string{"https://" + server.FreeAddr(t)},
	})
	must.Succeed(t, err)
	client := managed.HTTP(t, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{enroll.Protocol, "http/1.1"}})
	ctx, cancel := context.WithTimeout(t.Context(), server.Patience)
	defer cancel()
	for wait.Sleep(ctx, time.Millisecond) {
		status, _ = send(client, http.MethodPost, "https://"+m.Options.Peer+access.JoinPath, string(body))
		if status == http.StatusOK || status == http.StatusForbidden {
			break
		}
	}
	return status
}

func TestOldTokensThatWaitForARestoreAreRefused(t *testing.T) {
	t.Parallel()
	for _, source := range []string{"file", "directory"} {
		t.Run(source, func(t *testing.T) {
			a := managed.Start(t, 1)[0]
			revoked, kept, from := a.Token(t), a.Token(t), filepath.Join(t.TempDir(), "backup")
			a.Pando(t, "backup", from)
			a.Pando(t, "token", "revoke", revoked)
			a.Stop()
			if source == "directory" {
				from = a.Dir
			}
			o := a.Options
			o.Dir = filepath.Join(t.TempDir(), "data")
			copyCA(t, a, o.Dir)
			a.Pando(t, "restore", from, "--data-dir", o.Dir)
			joiner := managed.Join(t, "old", revoked)
			joiner.AwaitLog(t, "cannot join yet")
			m := managed.Launch(t, o)
			if status := firstVerdict(t, m, kept); status != http.StatusForbidden {
				t.Fatalf("an old token got the status %d", status)
			}
			joiner.Exits(t, 1, "unknown to the cluster")
			managed.Join(t, "new", m.Token(t)).Await(t)
		})
	}
}

func TestJoinerOutlastsARestart(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	token := a.Token(t)
	a.Stop()
	b := managed.Join(t, "b", token)
	b.AwaitLog(t, "cannot join yet")
	a.Restart(t)
	b.Await(t)
}

func TestRestoreOfAnOpenCluster(t *testing.T) {
	t.Parallel()
	plain, file, dir := server.Start(t, server.Options{}), filepath.Join(t.TempDir(), "backup"), t.TempDir()
	server.Put(t, plain.Endpoint, "/x", "1")
	expect(t, http.StatusCreated, http.DefaultClient, http.MethodPut, plain.Endpoint+"/v2/auth/users/root", `{"user":"root","password":"p"}`)
	expect(t, http.StatusOK, http.DefaultClient, http.MethodPut, plain.Endpoint+"/v2/auth/enable", "")
	server.Pando(t, "--no-sync", "--endpoints", plain.Endpoint, "-u", "root:p", "backup", file)
	server.Pando(t, "restore", file, "--data-dir", dir)
	managed.Launch(t, server.Options{Dir: dir, Bootstrap: []string{"--join", "hello"}}).Exits(t, 1, "start this member with --init")
	m := managed.Launch(t, server.Options{Dir: dir, Bootstrap: []string{"--init"}})
	m.Await(t)
	nobody := clientOf(t, certify(t, m, "nobody"), "nobody")
	expect(t, http.StatusOK, managed.HTTP(t, m.Root(t)), http.MethodGet, m.Endpoint+"/v2/keys/x", "")
	expect(t, http.StatusUnauthorized, nobody, http.MethodGet, m.Endpoint+"/v2/keys/x", "")
	expect(t, http.StatusForbidden, nobody, http.MethodPost, m.Endpoint+"/v3/kv/put", putV3("x"))
}

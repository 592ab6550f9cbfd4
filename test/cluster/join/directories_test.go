//go:build long

package join

import (
	"bytes"
	"encoding/pem"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"pando/test/harness/managed"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

func TestACopyOfASingleServerWarnsOfItsOriginal(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	a.Kill()
	clone := server.Options{Name: a.Name, Dir: filepath.Join(t.TempDir(), "data"), Bootstrap: []string{"--init"}}
	must.Succeed(t, os.CopyFS(clone.Dir, os.DirFS(a.Dir)))
	a.Restart(t)
	a.Await(t)
	second := managed.Launch(t, clone)
	second.AwaitLog(t, "a separate server at https://"+a.Options.Peer)
	second.Await(t)
	a.Pando(t, "set", "/k", "1")
}

func TestACrashBeforeTheFirstEntry(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	token := filepath.Join(t.TempDir(), "token")
	must.Succeed(t, os.WriteFile(token, []byte(a.Token(t)), 0o600))
	b := halfJoin(t, "b", "@"+token)
	must.Succeed(t, os.Remove(token)) // so that b goes on with its admission, and makes a log that nobody fills
	a.Kill()
	b.Restart(t)
	b.AwaitLog(t, "serving peer requests")
	b.Kill()

	a.Restart(t)
	b.Restart(t)
	b.Await(t)
	b.AwaitVoters(t, 1, 2)
}

func TestADamagedCAIsReportedAtTheStart(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	for _, damaged := range []struct{ file, advice string }{
		{"ca.key", "copy ca.key from another member"},
		{"ca.crt", "copy it from another one"},
	} {
		a.Kill()
		must.Succeed(t, os.Truncate(filepath.Join(a.CertificateDir(), damaged.file), 0))
		a.Restart(t)
		a.AwaitLog(t, damaged.advice)
	}
	a.Exits(t, 1)
}

func TestADamagedCACertificateIsRestored(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	file := filepath.Join(a.CertificateDir(), "ca.crt")
	whole, err := os.ReadFile(file)
	must.Succeed(t, err)
	flipped, _ := pem.Decode(whole)
	flipped.Bytes[len(flipped.Bytes)-1] ^= 1
	for _, damaged := range [][]byte{nil, pem.EncodeToMemory(flipped)} {
		a.Kill()
		must.Succeed(t, os.WriteFile(file, damaged, 0o644))
		a.Restart(t)
		a.AwaitLog(t, "ca.crt was damaged")
		a.Await(t)
		if now, _ := os.ReadFile(file); !bytes.Equal(now, whole) {
			t.Fatalf("ca.crt is %q", now)
		}
	}
}

func TestInitDoesNotWarnOfV3Keys(t *testing.T) {
	t.Parallel()
	if log := managed.Start(t, 2)[0].Log(); strings.Contains(log, "now holds keys") {
		t.Error(log)
	}
}

func TestCommandsFindTheMember(t *testing.T) {
	t.Parallel()
	home := t.TempDir()
	a := managed.Launch(t, server.Options{Name: "a", Dir: filepath.Join(home, "a.etcd"), Bootstrap: []string{"--init"}})
	a.Await(t)
	for args, want := range map[string]string{
		"env": a.Endpoint, "env --name a": a.Endpoint, "--name a env": a.Endpoint, "--data-dir=a.etcd env": a.Endpoint,
		"--data-dir a.etcd env --name b": "has no effect with --data-dir",
	} {
		cmd := exec.CommandContext(t.Context(), server.Build(t), strings.Fields(args)...)
		cmd.Dir, cmd.Env = home, []string{}
		out, err := cmd.CombinedOutput()
		if succeeds := want == a.Endpoint; (err == nil) != succeeds || !strings.Contains(string(out), want) {
			t.Errorf("pando %s: %v\n%s", args, err, out)
		}
	}
}

func TestConnectionsEndWithTheirCertificate(t *testing.T) {
	t.Parallel()
	a := managed.Start(t, 1)[0]
	for ttl := 2; ; ttl *= 2 { // on a busy machine it may expire before it is used
		me := clientOf(t, certify(t, a, "root", "--ttl", strconv.Itoa(ttl)), "root")
		me.Timeout += time.Duration(ttl) * time.Second
		watch, err := me.Get(a.Endpoint + "/v2/keys/x?wait=true")
		if err != nil && ttl < 60 {
			continue
		}
		must.Succeed(t, err)
		defer watch.Body.Close()
		if _, err := io.ReadAll(watch.Body); err == nil || os.IsTimeout(err) {
			t.Errorf("the connection was not closed: %v", err)
		}
		return
	}
}

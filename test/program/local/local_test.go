// Package local tries the cluster that `pando local` runs on one machine.
//
// It also tests the Procfile and docker-compose.yml.
package local

import (
	"bytes"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/server"
)

// warning is a line that a member may write at any time on a busy machine.
var warning = regexp.MustCompile(`.* WARN .*\n`)

func TestLocalCluster(t *testing.T) {
	var clients, peers []string
	for range 3 {
		clients = append(clients, server.FreeAddr(t))
		peers = append(peers, server.FreeAddr(t))
	}
	args := []string{
		"local", "--dir", filepath.Join(t.TempDir(), "cluster"),
		"--clients", strings.Join(clients, ","), "--peers", strings.Join(peers, ","),
	}
	for _, round := range []string{"first", "second"} {
		log, err := os.Create(filepath.Join(t.TempDir(), "log"))
		if err != nil {
			t.Fatal(err)
		}
		defer log.Close()
		cmd := exec.Command(server.Build(t), args...)
		cmd.Stdout, cmd.Stderr = log, log
		if err := cmd.Start(); err != nil {
			t.Fatal(err)
		}
		ended := make(chan error, 1)
		go func() { ended <- cmd.Wait() }()
		server.Eventually(t, "the line that says where to connect", func() error {
			text, err := os.ReadFile(log.Name())
			_, rest, found := strings.Cut(string(text), "; try: curl http://"+clients[0]+"/v2/keys/greeting -XPUT -d value=hello\n")
			if err == nil && (!found || warning.ReplaceAllString(rest, "") != "") {
				err = fmt.Errorf("%s", text)
			}
			return err
		})
		server.Put(t, "http://"+clients[0], "/"+round, "x")
		for _, c := range clients {
			await(t, "http://"+c+"/v2/keys/first?quorum=true", `"value":"x"`)
			await(t, "http://"+c+"/v2/keys/"+round+"?quorum=true", `"value":"x"`)
		}
		if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-ended:
			if err != nil {
				text, _ := os.ReadFile(log.Name())
				t.Fatalf("pando local: %v\n%s", err, text)
			}
		case <-time.After(server.Patience):
			t.Fatal("pando local does not end")
		}
	}
}

// A line of a member's log may be longer than any buffer: the members go on, and the line is there.
func TestLongLine(t *testing.T) {
	origin := "http://" + strings.Repeat("x", 100_000) + ".example"
	client := server.FreeAddr(t)
	cmd := exec.Command(server.Build(t), "local", "--dir", t.TempDir(), "--clients", " http://"+client+"/,\n", "--peers", server.FreeAddr(t)+",",
		"--", "--log-level", "info")
	cmd.Env = append(environment(), "PANDO_CORS="+origin, "PANDO_NO_SUCH="+origin)
	var log bytes.Buffer
	cmd.Stdout, cmd.Stderr = &log, &log
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	await(t, "http://"+client+"/health", `"true"`)
	server.Put(t, "http://"+client, "/k", "x")
	if err := cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	if err := cmd.Wait(); err != nil {
		t.Errorf("%v\n%.1000s", err, log.String())
	}
	if !strings.Contains(log.String(), origin) {
		t.Errorf("the long line is not in %d bytes of output", log.Len())
	}
}

// What is no address is refused by name, before anything starts.
func TestLocalAddresses(t *testing.T) {
	for _, c := range []struct{ clients, peers, says string }{
		{"127.0.0.1:2379,127.0.0.1", "127.0.0.1:2380", `--clients: "127.0.0.1" is not an address like 127.0.0.1:2379`},
		{"127.0.0.1:2379", "https://127.0.0.1:2380", `--peers: "https://127.0.0.1:2380" is not an address`},
		{" , ", "127.0.0.1:2380", "--clients: want addresses like"},
		{"127.0.0.1:1,127.0.0.1:2", "127.0.0.1:3", "2 client addresses but 1 peer addresses"},
	} {
		out, err := exec.Command(server.Build(t), "local", "--clients", c.clients, "--peers", c.peers).CombinedOutput()
		if err == nil || !strings.Contains(string(out), c.says) {
			t.Errorf("%q, %q: %v, %s; want %s", c.clients, c.peers, err, out, c.says)
		}
	}
}

// await asks until the answer holds what is wanted.
func await(t *testing.T, url, want string) {
	t.Helper()
	server.Eventually(t, "GET "+url, func() error {
		_, body, err := server.Fetch(http.DefaultClient, http.MethodGet, url, "")
		if err == nil && !strings.Contains(body, want) {
			err = fmt.Errorf("%q, want %s", body, want)
		}
		return err
	})
}

func TestAnotherServerDoesNotAnswerForTheCluster(t *testing.T) {
	other := server.Start(t, server.Options{})
	out, err := exec.Command(server.Build(t), "local", "--dir", t.TempDir(),
		"--clients", other.Endpoint, "--peers", server.FreeAddr(t)).CombinedOutput()
	if err == nil || !strings.Contains(string(out), "give other --clients") || strings.Contains(string(out), "ready:") {
		t.Errorf("%v: %s", err, out)
	}
}

func TestMoreMembersThanTheDataHas(t *testing.T) {
	dir := t.TempDir()
	local := func(clients, peers string) *server.Server {
		cmd := exec.Command(server.Build(t), "local", "--dir", dir, "--clients", clients, "--peers", peers)
		return server.LaunchCommand(t, "pando local", cmd)
	}
	andTwoMore := func(first string) string { return first + "," + server.FreeAddr(t) + "," + server.FreeAddr(t) }
	client, peer := server.FreeAddr(t), server.FreeAddr(t)
	single := local(client, peer)
	single.AwaitLog(t, "ready:")
	if err := single.Stop(); err != nil {
		t.Fatal(err)
	}
	local(andTwoMore(client), andTwoMore(peer)).Exits(t, 1, "a cluster of 1, not of 3")
}

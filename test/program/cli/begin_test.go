package cli

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"pando/test/harness/server"
)

// TestFirstStart: what counts is data. Folders that a unit file or a volume has made are none.
func TestFirstStart(t *testing.T) {
	for _, folder := range []string{"", "wal", "member", "member/wal"} {
		dir := t.TempDir()
		if err := os.MkdirAll(filepath.Join(dir, folder), 0o700); err != nil {
			t.Fatal(err)
		}
		for _, first := range []bool{true, false} {
			s := server.Start(t, server.Options{Dir: dir})
			if err := s.Stop(); err != nil {
				t.Fatal(err)
			}
			if says := strings.Contains(s.Log(), "already initialized as member"); says == first {
				t.Errorf("%q, first start %t: the log has %q: %t", folder, first, "already initialized as member", says)
			}
		}
	}
}

// TestJoinUnderAName: the cluster lists addresses, and the new member was given names for them.
func TestJoinUnderAName(t *testing.T) {
	a := server.Start(t, server.Options{})
	client, peer := server.FreeAddr(t), server.FreeAddr(t)
	if status, body := server.Post(t, a.Endpoint+"/v2/members", `{"peerURLs":["http://`+peer+`"]}`); status != http.StatusCreated {
		t.Fatalf("%d %s", status, body)
	}
	named := func(address string) string { return strings.Replace(address, "127.0.0.1", "localhost", 1) }
	b := server.Launch(t, server.Options{Client: client, Peer: peer, Own: []string{
		"--name", "b", "--listen-client-urls", "http://" + client, "--listen-peer-urls", "http://" + peer,
		"--initial-advertise-peer-urls", "http://" + named(peer), "--initial-cluster-state", "existing",
		"--initial-cluster", "a=" + named(a.Peer) + ",b=http://" + named(peer),
	}})
	server.AwaitReady(t, b)
}

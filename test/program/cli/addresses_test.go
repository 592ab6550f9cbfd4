package cli

import (
	"context"
	"encoding/json"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"pando/test/harness/managed"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// ports puts the ports of addresses into texts, where these have {0}, {1} and so on.
func ports(t *testing.T, addresses ...string) *strings.Replacer {
	t.Helper()
	var pairs []string
	for i, a := range addresses {
		_, port, err := net.SplitHostPort(a)
		if err != nil {
			t.Fatal(err)
		}
		pairs = append(pairs, fmt.Sprintf("{%d}", i), port)
	}
	return strings.NewReplacer(pairs...)
}

// members is what the server says of its cluster: the client URLs of each member, by name.
func members(t *testing.T, s *server.Server) (ids []string, clientURLs map[string][]string) {
	t.Helper()
	var list struct {
		Members []struct {
			ID, Name   string
			ClientURLs []string
		}
	}
	status, body := get(t, "GET", s.Endpoint+"/v2/members", "")
	if err := json.Unmarshal([]byte(body), &list); err != nil || status != 200 {
		t.Fatalf("%d %s, %v", status, body, err)
	}
	clientURLs = map[string][]string{}
	for _, m := range list.Members {
		ids, clientURLs[m.Name] = append(ids, m.ID), m.ClientURLs
	}
	return ids, clientURLs
}

// TestAddressesAsWritten: each of these is a server that serves, hands out an address that works, and is found by `pando health`.
func TestAddressesAsWritten(t *testing.T) {
	need.Long(t)
	for _, c := range []struct {
		name      string
		args, env []string
		file      string
		says      string
	}{
		{name: "every interface", args: []string{"--listen-client-urls", "http://0.0.0.0:{0}", "--listen-peer-urls", "http://0.0.0.0:{1}"},
			says: "WARN clients are told to connect to http://"},
		{name: "no host", args: []string{"--listen-client-urls=http://:{0}", "--listen-peer-urls=:{1}", "-name", "n"}, says: "the address of"},
		{name: "every interface advertised", env: []string{"ETCD_LISTEN_CLIENT_URLS=http://[::]:{0}/", "ETCD_ADVERTISE_CLIENT_URLS=http://0.0.0.0:{0}",
			"ETCD_LISTEN_PEER_URLS=http://127.0.0.1:{1}"}, says: "WARN clients are told to connect to http://"},
		{name: "twice", args: []string{"--listen-client-urls", "http://localhost:{0},http://127.0.0.1:{0}", "--listen-peer-urls", "http://127.0.0.1:{1}/"},
			says: "they are the same address"},
		{name: "a loop's commas", args: []string{"--listen-client-urls", ", http://127.0.0.1:{0}/,,", "--name", "n",
			"--listen-peer-urls", "http://127.0.0.1:{1},", "--initial-cluster", "n = http://127.0.0.1:{1}/,"}},
		{name: "no scheme", args: []string{"--listen-client-urls", "127.0.0.1:{0}", "--listen-peer-urls", "tcp://127.0.0.1:{1}"}},
		{name: "file", file: "name: n\nlisten-client-urls: ['http://127.0.0.1:{0}/', '']\nlisten-peer-urls: http://127.0.0.1:{1}\n" +
			"initial-advertise-peer-urls: http://127.0.0.1:{1}\ninitial-cluster:\ndiscovery:\ncors:\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			client, peer := server.FreeAddr(t), server.FreeAddr(t)
			fill := ports(t, client, peer)
			args := []string{}
			for _, a := range c.args {
				args = append(args, fill.Replace(a))
			}
			for i, v := range c.env {
				c.env[i] = fill.Replace(v)
			}
			if c.file != "" {
				file := filepath.Join(t.TempDir(), "etcd.yml")
				if err := os.WriteFile(file, []byte(fill.Replace(c.file)), 0o600); err != nil {
					t.Fatal(err)
				}
				args = append(args, "--config-file", file)
			}
			s := server.Start(t, server.Options{Own: args, Env: c.env, Client: client, Peer: peer})
			if !strings.Contains(s.Log(), c.says) {
				t.Errorf("%q is not in its log", c.says)
			}
			health := exec.Command(server.Build(t), append([]string{"health"}, args...)...)
			health.Env = append(os.Environ(), c.env...)
			if out, err := health.CombinedOutput(); err != nil {
				t.Errorf("pando health: %v, %s", err, out)
			}
			_, urls := members(t, s)
			for _, told := range urls {
				for _, u := range told {
					if status, body := get(t, "GET", u+"/health", ""); status != 200 {
						t.Errorf("%s, which clients are told: %d %s", u, status, body)
					}
				}
			}
		})
	}
}

// TestOneClusterOfTwoSpellings: members whose lists say the same in other words make the same IDs, and so one cluster.
func TestOneClusterOfTwoSpellings(t *testing.T) {
	var at []string
	for range 4 {
		at = append(at, server.FreeAddr(t))
	}
	fill := ports(t, at...).Replace
	first := server.Launch(t, server.Options{Client: at[0], Peer: at[1], Own: []string{
		"--name", "a", "--listen-client-urls", fill("http://127.0.0.1:{0}"), "--listen-peer-urls", fill("http://127.0.0.1:{1}"),
		"--initial-cluster", fill("a=http://127.0.0.1:{1},b=http://127.0.0.1:{3}"),
	}})
	second := server.Launch(t, server.Options{Client: at[2], Peer: at[3], Own: []string{"--name=b"}, Env: []string{
		fill("ETCD_LISTEN_CLIENT_URLS=http://127.0.0.1:{2}/"), fill("ETCD_LISTEN_PEER_URLS=127.0.0.1:{3},"),
		fill("ETCD_INITIAL_CLUSTER=\n  b = HTTP://127.0.0.1:{3}/,\n  a=http://127.0.0.1:{1}/,\n"),
	}})
	server.AwaitReady(t, first, second)
	if status, body := get(t, "PUT", first.Endpoint+"/v2/keys/who?value=all", ""); status != 201 {
		t.Fatalf("%d %s", status, body)
	}
	if status, body := get(t, "GET", second.Endpoint+"/v2/keys/who?quorum=true", ""); status != 200 || !strings.Contains(body, `"all"`) {
		t.Errorf("%d %s", status, body)
	}
	one, _ := members(t, first)
	other, _ := members(t, second)
	if len(one) != 2 || !slices.Equal(one, other) {
		t.Errorf("members %q and %q", one, other)
	}
}

// TestUnixSocket: clients are served there as well, and are taken for what they are: processes of this machine.
func TestUnixSocket(t *testing.T) {
	client, peer := server.FreeAddr(t), server.FreeAddr(t)
	socket := "unix://" + filepath.Join(t.TempDir(), "pando.sock")
	s := server.Start(t, server.Options{Client: client, Peer: peer, Own: []string{
		"--listen-client-urls", "http://" + client + "," + socket, "--listen-peer-urls", "http://" + peer,
	}})
	if _, urls := members(t, s); !slices.Equal(urls["default"], []string{"http://" + client}) {
		t.Errorf("clients are told %q", urls)
	}
	if out, err := exec.Command(server.Build(t), "health", "--listen-client-urls", socket).CombinedOutput(); err != nil {
		t.Errorf("pando health: %v, %s", err, out)
	}
	through := http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return new(net.Dialer).DialContext(ctx, "unix", strings.TrimPrefix(socket, "unix://"))
	}}}
	defer through.CloseIdleConnections()
	for _, path := range []string{"/v2/keys/?quorum=true", "/v2/snapshot"} { // the second is for this machine only
		resp, err := through.Get("http://localhost" + path)
		if err != nil {
			t.Fatal(err)
		}
		resp.Body.Close()
		if resp.StatusCode != http.StatusOK {
			t.Errorf("%s: %s", path, resp.Status)
		}
	}
}

// TestCommandsThroughASecureSocket: what `pando env` prints works with every way to a member.
func TestCommandsThroughASecureSocket(t *testing.T) {
	need.Long(t)
	t.Parallel()
	socket := "unixs://" + filepath.Join(t.TempDir(), "s")
	m := managed.Start(t, 1, "--listen-client-urls", socket)[0]
	if env := m.Pando(t, "env"); !strings.Contains(env, socket) {
		t.Fatalf("the endpoint is not the socket: %s", env)
	}
	for _, step := range [][2]string{
		{"set /a/b hello", "hello"}, {"get /a/b", "hello"}, {"set --v3 k three", ""}, {"get --v3 k", "three"},
		{"member list", "m1"}, {"health", ""}, {"token", ""}, {"history", "/a/b"},
	} {
		if out := m.Pando(t, strings.Fields(step[0])...); !strings.Contains(out, step[1]) {
			t.Errorf("pando %s: %s", step[0], out)
		}
	}
}

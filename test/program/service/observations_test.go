//go:build long

package service

import (
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
	"pando/test/harness/timing"
)

// logs checks how often a server's log has each text.
func logs(t *testing.T, s *server.Server, counts map[string]int) {
	t.Helper()
	for text, want := range counts {
		if got := strings.Count(s.Log(), text); got != want {
			t.Errorf("the log has %q %d times, want %d", text, got, want)
		}
	}
}

func awaitMatch(t *testing.T, m *cluster.Member, pattern string) {
	t.Helper()
	line := regexp.MustCompile(pattern)
	server.Until(t, pattern, func() bool { return line.MatchString(m.Log()) })
}

func TestLogNamesAPause(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	s.Signal(syscall.SIGSTOP)
	timing.Hold(4 * time.Second)
	s.Signal(syscall.SIGCONT)
	s.AwaitLog(t, `WARN this process did not run: it was paused, or got no CPU {"for": `)
}

func TestLogSaysWhyAPeerIsAway(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 2, Binary: cluster.Chosen(t), Direct: true})
	a, b := c.Members()[0], c.Members()[1]
	a.Launch()
	fields := `.*"url": "` + b.PeerURL + `", "error": "`
	awaitMatch(t, a, "INFO "+b.Name+" cannot be reached yet"+fields+`dial tcp .* connection refused"`)
	b.Start()
	a.AwaitLog(b.Name + " has connected")
	c.Settle()
	b.Pause()
	awaitMatch(t, a, b.Name+" (does not answer|has disconnected)"+fields+".*timeout")
	b.Resume()
	a.AwaitLog(b.Name + " is back")
	logs(t, a.Process(), map[string]int{"cannot be reached yet": 1})
}

func TestLogNamesRefusalsOnceAndWithoutSecrets(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--event-history", "1000"}})
	v3, ctx := content.Connect(t, s.Endpoint), server.Context(t)
	server.Pando(t, "bench", "put", "--endpoints", s.Endpoint, "--count", "1100", "--clients", "50")
	server.Pando(t, "bench", "put", "--v3", "--endpoints", s.Endpoint, "--count", "5", "--keys", "5")
	if _, err := v3.Compact(ctx, 3); err != nil {
		t.Fatal(err)
	}
	send := func(method, target string, header ...string) {
		if status, _, err := server.Fetch(http.DefaultClient, method, s.Endpoint+target, "", header...); status < 400 {
			t.Fatalf("%s: %d, %v", target, status, err)
		}
	}
	for i := range 5 {
		send("GET", fmt.Sprint("/v2/keys/behind?wait=true&waitIndex=", i+1))
		send("PUT", "/v2/keys/a?value=SECRET&ttl=SECRET")
		send("GET", "/v2/history?since=SECRET")
		<-v3.Watch(ctx, "behind", clientv3.WithRev(1))
		_, _ = v3.Put(ctx, "large", strings.Repeat("SECRET", 280_000))
	}
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/users/root", `{"user":"root","password":"SECRET"}`)
	server.Send(t, "PUT", s.Endpoint+"/v2/auth/enable", "")
	send("GET", "/v2/auth/users", "Authorization", server.BasicAuth("app:SECRET"))
	s.AwaitLog(t, `refused: Insufficient credentials {"from": "127.0.0.1", "user": "app", "method": "GET", "path": "/v2/auth/users"}`)
	logs(t, s, map[string]int{
		`keeps more events) {"from": "127.0.0.1", "method": "GET", "path": "/v2/keys/behind"}`:             1,
		`has been compacted {"from": "127.0.0.1", "method": "/etcdserverpb.Watch/Watch", "key": "behind"}`: 1,

		"refused: The given TTL": 1, "refused: Bad Request": 1, "refused: etcdserver: request is too large": 1, "SECRET": 0,
	})
}

func TestLogNamesStrayClients(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--host-whitelist", "127.0.0.1", "--max-request-bytes", "1000"}})
	v3 := content.Connect(t, s.Endpoint)
	for range 2 {
		for _, at := range []string{
			s.Endpoint, s.Peer, strings.Replace(s.Endpoint, "http", "https", 1), strings.Replace(s.Endpoint, "127.0.0.1", "localhost", 1),
		} {
			_, _, _ = server.Fetch(http.DefaultClient, "PATCH", at+"/v2/keys/a", "")
		}
		_, _ = v3.Put(server.Context(t), "large", strings.Repeat("SECRET", 200_000))
	}
	s.AwaitLog(t, "larger than --max-request-bytes")
	logs(t, s, map[string]int{
		"Method Not Allowed": 1, "used the peer port": 1, "used https://": 1, "not in --host-whitelist": 1, "SECRET": 0,
	})
}

func TestLogNamesWhatWasRefreshedAndExpired(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{})
	server.Do(t, s.Endpoint, "PUT", "/v2/keys/once", "ttl", "1")
	server.Put(t, s.Endpoint, "/swapped", "a")
	server.Do(t, s.Endpoint, "PUT", "/v2/keys/swapped", "ttl", "1", "prevValue", "a")
	for i := range 15 {
		for _, ttl := range []string{"600", "1"} {
			server.Do(t, s.Endpoint, "PUT", fmt.Sprint("/v2/keys/set", i), "ttl", ttl)
		}
	}
	for _, ttl := range []string{"600", "1"} {
		server.Do(t, s.Endpoint, "PUT", "/v2/keys/service/pg/leader", "ttl", ttl)
	}
	s.AwaitLog(t, `has expired {"key": "/service/pg/leader"}`)

	v3, ctx := content.Connect(t, s.Endpoint), server.Context(t)
	for _, key := range []string{"once", "renewed"} {
		server.Eventually(t, "a key with a lease", func() error {
			lease, err := v3.Grant(ctx, 2)
			if err != nil {
				return err
			}
			_, err = v3.Put(ctx, key, "", clientv3.WithLease(lease.ID))
			if err == nil && key == "renewed" {
				_, err = v3.KeepAliveOnce(ctx, lease.ID)
			}
			return err
		})
	}
	s.AwaitLog(t, `INFO a lease that was being refreshed has expired {"keys": ["renewed"]`)
	logs(t, s, map[string]int{
		"INFO a key that was being refreshed has expired": 11, "not logged for up to a minute": 1,

		`{"key": "/swapped"}`: 1, `{"key": "/set0"}`: 1, `{"key": "/once"}`: 0, `["once"]`: 0,
	})
}

func TestLogIgnoresEverydayClients(t *testing.T) {
	t.Parallel()
	o := server.Secure(t)
	s := server.Start(t, o)
	address := "http://" + o.Client
	for _, linger := range []int{-1, 0} { // health checks end with a FIN, or with a reset
		check := server.Dial(t, address)
		_ = check.SetLinger(linger)
		check.Close()
	}
	for _, r := range []struct {
		method, target, body string
		status               int
	}{ // as Patroni sends them
		{"GET", "/v2/keys/pg/?recursive=true", "", 404},
		{"PUT", "/v2/keys/pg/leader?value=a&ttl=300&prevExist=false", "", 201},
		{"PUT", "/v2/keys/pg/leader?value=b&ttl=300&prevExist=false", "", 412},
		{"PUT", "/v2/keys/pg/leader?value=a&ttl=300&prevValue=a", "", 200},
		{"DELETE", "/v2/keys/pg/leader?prevValue=b", "", 412},
		{"POST", "/v3/lease/grant", `{"TTL":300}`, 200},
		{"POST", "/v3/lease/keepalive", `{"ID":7}`, 200},
		{"POST", "/v3/kv/put", `{"key":"YQ==","lease":7}`, 404},
	} {
		if status, text, err := server.Fetch(server.HTTPClient(o.TLS), r.method, s.Endpoint+r.target, r.body); status != r.status {
			t.Fatalf("%s: %d %s, %v", r.target, status, text, err)
		}
	}
	server.Open(t, server.HTTPClient(o.TLS), s.Endpoint+"/v2/keys/pg/leader?wait=true").Body.Close()
	v3 := content.ConnectWith(t, clientv3.Config{Endpoints: []string{s.Endpoint}, TLS: o.TLS, Username: "app", Password: "unused"})
	<-v3.Watch(t.Context(), "a", clientv3.WithCreatedNotify())
	v3.Close()

	// A handshake that fails for an unknown reason is the only event that deserves a warning.
	_, _ = io.WriteString(server.Dial(t, address), "\x16\x03\x01\x00\x04\x63\x00\x00\x00")
	s.AwaitLog(t, "unexpected message")
	if err := s.Stop(); err != nil {
		t.Fatal(err)
	}
	for _, line := range complaint.FindAllString(s.Log(), -1) {
		if !stalled.MatchString(line) && !strings.Contains(line, "unexpected message") {
			t.Error(line)
		}
	}
}

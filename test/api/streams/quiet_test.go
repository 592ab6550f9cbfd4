package streams

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"pando/client"
	"pando/test/harness/must"
	"pando/test/harness/server"
)

// flood pushes all earlier events out of the history.
func flood(t *testing.T, s *server.Server) {
	ops := strings.Repeat(`,{"method":"PUT","key":"/busy/k"}`, 128)[1:]
	for range 8 {
		server.Send(t, "POST", s.Endpoint+"/v2/txn", `{"ops":[`+ops+`]}`)
	}
}

func TestWhichOldWatchesWait(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Args: []string{"--snapshot-count=5"}})
	for _, key := range []string{"/app/k", "/again/k", "/busy/still", "/busy/beat", "/busy/changed"} {
		server.Put(t, s.Endpoint, key, "1")
	}
	from := server.Put(t, s.Endpoint, "/busy/k", "").Index + 1
	server.Put(t, s.Endpoint, "/busy/changed", "2")
	server.Do(t, s.Endpoint, "PUT", "/v2/keys/busy/beat", "refresh", "true", "ttl", "1000")
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/again?recursive=true")
	server.Do(t, s.Endpoint, "PUT", "/v2/keys/again", "dir", "true")
	flood(t, s)
	for range 2 {
		for watch, want := range map[string]string{
			"/app/k?": "bookmark", "/app?recursive=true": "bookmark", "/app/missing?": "bookmark",
			"/busy/still?": "bookmark", "/busy/beat?": "bookmark", "/app?stream=true": "bookmark",
			"/?recursive=true&only=/app/&only=/busy/still":   "bookmark",
			"/?recursive=true&only=/app/&only=/busy/changed": "401",

			"/busy/changed?": "401", "/busy/missing?": "401", "/again/k?": "401", "/again?recursive=true": "401",
		} {
			a := server.Do(t, s.Endpoint, "GET", fmt.Sprint("/v2/keys", watch, "&wait=true&waitTimeout=0&waitIndex=", from))
			if a.Action != want && fmt.Sprint(a.ErrorCode) != want {
				t.Errorf("%s: %v, want %s", watch, a, want)
			}
		}
		s.Kill()
		s = server.Start(t, server.Options{Dir: s.Dir})
	}
}

func TestPlainWatchWaitsOnlyWithTheFlag(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	index := server.Put(t, s.Endpoint, "/lock", "held").Index
	flood(t, s)
	plain := fmt.Sprint("/v2/keys/lock?wait=true&waitIndex=", index+1)
	if a := server.Do(t, s.Endpoint, "GET", plain); a.ErrorCode != 401 {
		t.Errorf("without the flag: %v", a)
	}
	status, _ := server.TryPando(t, "--endpoints", s.Endpoint, "status")
	for _, text := range []string{"all keys share the event history", "--quiet-watches", "127.0.0.1", "/v2/keys/lock"} {
		if !strings.Contains(status, text) {
			t.Errorf("status lacks %q:\n%s", text, status)
		}
	}

	must.Succeed(t, s.Stop())
	s = server.Start(t, server.Options{Dir: s.Dir, Args: []string{"--quiet-watches"}})
	server.Do(t, s.Endpoint, "GET", fmt.Sprint("/v2/keys/busy/k?wait=true&waitIndex=", index+1))
	s.AwaitLog(t, "outdated and cleared (its keys may have changed")
	response, _ := ask(t, s.Endpoint, "GET "+plain, "", "")
	server.Do(t, s.Endpoint, "DELETE", "/v2/keys/lock")
	if body, err := io.ReadAll(response.Body); !strings.HasPrefix(string(body), `{"action":"delete"`) {
		t.Errorf("with the flag: %s, %v", body, err)
	}
}

func TestGoClientResumesAQuietWatchThroughAProxy(t *testing.T) {
	t.Parallel()
	s := server.Start(t, server.Options{Client: server.FreeAddr(t)})
	index := server.Put(t, s.Endpoint, "/k", "1").Index
	flood(t, s)
	proxy := server.Start(t, server.Proxy("default="+s.Peer))
	c, err := client.New(client.Config{Endpoints: []string{proxy.Endpoint}})
	must.Succeed(t, err)
	got := make(chan error, 1)
	go func() {
		_, err := c.Watch("/k", client.WatchOptions{After: index}).Next(t.Context())
		got <- err
	}()
	server.Until(t, "the watch to wait or to end", func() bool { return len(got) > 0 || server.Watchers(t, s.Endpoint) > 0 })
	server.Put(t, s.Endpoint, "/k", "2")
	must.Succeed(t, <-got)
}

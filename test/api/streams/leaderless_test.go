//go:build long

package streams

import (
	"bytes"
	"encoding/json"
	"io"
	"net/http"
	"slices"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/server"
)

func TestWatchesLeaveAMemberThatIsCutOff(t *testing.T) {
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	proxy := server.Start(t, server.Proxy(c.InitialCluster()))
	var known struct{ Endpoints []string }
	server.Until(t, "the proxy knows all members", func() bool {
		resp, _ := ask(t, proxy.Endpoint, "GET /v2/config/local/proxy", "", "")
		return json.NewDecoder(resp.Body).Decode(&known) == nil && len(known.Endpoints) == 3
	})
	cut := c.Members()[slices.Index(cluster.Endpoints(c.Members()), known.Endpoints[0])]
	other := c.Without(cut)[0]

	const plain, beating = "GET /v2/keys/w?wait=true", "GET /v2/keys/w?wait=true&stream=true&heartbeat=3600"
	var ending []*http.Response
	for _, headers := range []string{"", unusual, events} {
		resp, _ := ask(t, cut.Endpoint, beating, headers, "")
		ending = append(ending, resp)
	}
	poll, _ := ask(t, cut.Endpoint, plain, "", "")
	both := cut.Endpoint + "," + other.Endpoint
	leaving := []*server.Server{
		command(t, both, "watch", "/w"), command(t, both, "watch", "--forever", "/w"), command(t, proxy.Endpoint, "watch", "/w"),
	}
	staying := command(t, cut.Endpoint, "watch", "/w")
	server.AwaitWatchers(t, cut.Endpoint, len(ending)+len(leaving)+2)

	c.Isolate(cut)
	c.AwaitLeader(c.Without(cut)...).MustPut("/w", "news")
	for _, resp := range ending {
		if text, err := io.ReadAll(resp.Body); err != nil || !bytes.Contains(text, []byte("bookmark")) {
			t.Fatalf("a watch with heartbeats ends with %q, %v", text, err)
		}
	}
	for headers, want := range map[string]int{"": 503, events: 503, events + "Last-Event-ID: 1\r\n": 200} {
		resp, _ := ask(t, cut.Endpoint, beating, headers, "")
		if text, err := io.ReadAll(resp.Body); resp.StatusCode != want || err != nil || bytes.Contains(text, []byte("bookmark")) {
			t.Errorf("a new one with %q: %s, %q, %v", headers, resp.Status, text, err)
		}
	}
	for _, client := range leaving {
		client.AwaitLog(t, "news")
	}

	c.Heal()
	staying.Exits(t, 0, "news")
	if text, err := io.ReadAll(poll.Body); !bytes.Contains(text, []byte("news")) {
		t.Errorf("the plain poll got %q, %v", text, err)
	}
	server.Until(t, "heartbeats are served again", func() bool {
		resp, _ := ask(t, cut.Endpoint, beating, "", "")
		return resp.StatusCode == http.StatusOK
	})
}

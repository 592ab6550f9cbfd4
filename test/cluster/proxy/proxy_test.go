package proxy

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
	"pando/test/harness/timing"
)

// A watch's headers come before any event, and each event of a stream by itself, through the proxy as without it.
func TestWatches(t *testing.T) {
	need.Long(t)
	t.Parallel()
	_, p := start(t, 1)
	open := func(query string) *http.Response {
		resp := server.Open(t, http.DefaultClient, p.Endpoint+"/v2/keys/w?wait=true&recursive=true"+query)
		if resp.StatusCode != 200 || resp.Header.Get("X-Etcd-Index") == "" {
			t.Errorf("%v", resp)
		}
		return resp
	}
	poll, stream := open(""), open("&stream=true")
	events := bufio.NewReader(stream.Body)
	for i := range 5 {
		server.Put(t, p.Endpoint, fmt.Sprintf("/w/%d", i), "x")
		line, err := events.ReadString('\n') // the next is written when this one has come
		if err != nil || !strings.Contains(line, fmt.Sprintf(`"key":"/w/%d"`, i)) {
			t.Fatalf("%q, %v", line, err)
		}
	}
	var event keys.Event
	if err := json.NewDecoder(poll.Body).Decode(&event); err != nil || event.Node.Key != "/w/0" {
		t.Errorf("%v, %v", event, err)
	}

	// Told to stop, the proxy cuts watches at once and ends as a member does.
	began := time.Now()
	if err := p.Stop(); err != nil {
		t.Error(err)
	}
	if _, err := events.ReadString('\n'); err == nil {
		t.Error("the stream goes on")
	}
	timing.AtMost(t, "the stop", time.Since(began), 3*time.Second) // what requests under way are given
}

// Every member is replaced while the proxy is in use, until it knows nobody of those that it began with. It goes on from its
// file then, whatever its flags say.
func TestMembersReplaced(t *testing.T) {
	need.Long(t)
	t.Parallel()
	c := cluster.Start(t, cluster.Options{Size: 3})
	first := c.Members()
	p := server.Start(t, options(first[0].Name+"="+first[0].PeerURL)) // one is enough to find all
	knows(t, p, first...)
	for i, old := range first {
		others := c.Without(old)
		c.Remove(old, others[0])
		must.Succeed(t, old.Wait(server.Patience))
		old.Wipe()
		m := c.Add(others[0])
		m.Start()
		knows(t, p, c.Members()...)
		server.Put(t, p.Endpoint, "/k", fmt.Sprint(i))
	}
	must.Succeed(t, p.Stop())
	o := options("gone=http://"+server.FreeAddr(t), "--proxy", "off")
	o.Dir = p.Dir
	p = server.Start(t, o)
	server.Put(t, p.Endpoint, "/k", "again")
	p.Said(t, "initialized as proxy before")
	for _, m := range c.Members() {
		server.AwaitAnswer(t, m.Endpoint+"/v2/keys/k", 200, `"value":"again"`)
	}
}

// Members die in the middle of writes that append to a queue. What was answered is in it once; what was not is in it at
// most once.
func TestWritesAreNeverDoubled(t *testing.T) {
	need.Long(t)
	t.Parallel()
	seed := seeds.Of(t)
	rnd := rand.New(rand.NewPCG(seed, 0))
	c, p := start(t, 3, "--proxy-failure-wait", "300")

	const writers = 8
	client := keys.New(p.Endpoint, writers)
	defer client.Close()
	var mu sync.Mutex
	answered := map[string]bool{}
	for w := range writers {
		c.KeepWriting(time.Millisecond, func(n int) {
			value := fmt.Sprintf("%d-%d", w, n)
			ctx, cancel := context.WithTimeout(t.Context(), 2*cluster.Request)
			defer cancel()
			a, err := client.Do(ctx, "POST", keys.Path("/queue"), keys.Form("value", value))
			mu.Lock()
			defer mu.Unlock()
			answered[value] = err == nil && a.OK()
		})
	}
	for range 4 {
		m := c.Members()[rnd.IntN(3)]
		timing.Hold(time.Duration(rnd.IntN(300)) * time.Millisecond) // at any moment
		m.Kill()
		server.Eventually(t, "writes without "+m.Name, func() error {
			a, err := client.Do(t.Context(), "PUT", keys.Path("/probe"), keys.Form("value", "x"))
			if err == nil && !a.OK() {
				err = fmt.Errorf("%v", a)
			}
			return err
		})
		m.Start()
	}
	server.Until(t, "a hundred writes", func() bool {
		mu.Lock()
		defer mu.Unlock()
		return len(answered) >= 100
	})
	c.Settle()

	a, err := client.Do(t.Context(), "GET", keys.Path("/queue", "quorum", "true"), nil)
	if err != nil || a.Node == nil {
		t.Fatal(a, err)
	}
	times := map[string]int{}
	for _, n := range a.Node.Nodes {
		times[n.Value]++
	}
	lost, unknown := 0, 0
	for value, ok := range answered {
		switch n := times[value]; {
		case n > 1:
			t.Errorf("%s was written %d times", value, n)
		case ok && n == 0:
			lost++
		case !ok:
			unknown++
		}
	}
	if lost > 0 {
		t.Errorf("%d answered writes are lost", lost)
	}
	t.Logf("%d writes, %d without an answer", len(answered), unknown)
}

// Nobody is there yet, and then somebody is.
func TestMembersComeLate(t *testing.T) {
	t.Parallel()
	c := cluster.New(t, cluster.Options{Size: 1})
	o := server.Proxy(c.InitialCluster(), "--proxy-refresh-interval", "3600000")
	o.Client = server.FreeAddr(t)
	p := server.Launch(t, o)
	server.AwaitAnswer(t, p.Endpoint+"/metrics", 200, "")
	if got := status(t, "GET", p.Endpoint+"/v2/keys/"); got != 503 {
		t.Errorf("status %d", got)
	}
	c.StartAll()
	server.AwaitReady(t, p) // long before the next refresh
}

func TestReadOnly(t *testing.T) {
	t.Parallel()
	c, p := start(t, 1, "--proxy", "readonly")
	c.Members()[0].MustPut("/a", "1")
	for _, method := range []string{"HEAD", "OPTIONS", "PUT", "POST", "DELETE"} {
		if got := status(t, method, p.Endpoint+"/v2/keys/a"); got != 501 {
			t.Errorf("%s: status %d", method, got)
		}
	}
	if a := server.Do(t, p.Endpoint, "GET", keys.Path("/a")); !a.OK() || a.Node.Value != "1" {
		t.Error(a)
	}
}

// The data directory of a member decides what is started, and not the flag (docs/dev/spec/server.md, section 4).
func TestMemberStaysOne(t *testing.T) {
	t.Parallel()
	member := server.Start(t, server.Options{})
	must.Succeed(t, member.Stop())
	again := server.Start(t, server.Options{Dir: member.Dir, Args: []string{"--proxy", "on"}})
	if !strings.Contains(again.Log(), "initialized as member before") || strings.Contains(again.Log(), "proxy: ") {
		t.Errorf("not started as a member:\n%s", again.Log())
	}
}

// A client that has gone leaves no connection to a member behind.
func TestClientsGo(t *testing.T) {
	t.Parallel()
	_, p := start(t, 1)
	before := p.Descriptors(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	own := &http.Client{Transport: &http.Transport{}}
	for range 50 {
		req, err := http.NewRequestWithContext(ctx, "GET", p.Endpoint+"/v2/keys/none?wait=true", nil)
		must.Succeed(t, err)
		resp, err := own.Do(req)
		must.Succeed(t, err)
		defer resp.Body.Close()
	}
	if n := p.Descriptors(t); n < before+90 {
		t.Errorf("%d descriptors with 50 watches, %d before", n, before)
	}
	cancel()
	server.Eventually(t, "their connections to be closed", func() error {
		if n := p.Descriptors(t); n > before+10 {
			return fmt.Errorf("%d descriptors, %d before", n, before)
		}
		return nil
	})
	p.Signal(syscall.SIGTERM)
}

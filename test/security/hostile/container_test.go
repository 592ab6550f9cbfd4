//go:build long

package hostile

import (
	"fmt"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/cluster"
	"pando/test/harness/keys"
	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/seeds"
	"pando/test/harness/server"
)

// contained returns a program that runs Pando with so many MiB of memory. With little memory, writes
// wait for snapshots. On a busy machine, that can take longer than the usual request timeout.
func contained(t *testing.T, mib int) string {
	const script = "#!/bin/sh\necho $$ >%s && exec %s --request-timeout %d \"$@\"\n"
	program := filepath.Join(t.TempDir(), "pando")
	group, timeout := need.MemoryGroup(t, mib<<20), server.Patience.Milliseconds()
	server.WriteProgram(t, program, fmt.Sprintf(script, group, server.Build(t), timeout))
	return program
}

// greed is one kind of request that takes memory. The value and the form are encoded already.
type greed func(r *rand.Rand, value string) (method, key, form string)

func someKey(r *rand.Rand) string { return fmt.Sprintf("/%d/%d", r.IntN(3), r.IntN(20)) }

var greeds = []greed{
	func(_ *rand.Rand, v string) (_, _, _ string) { return "PUT", "/one", "value=" + v },
	func(r *rand.Rand, v string) (_, _, _ string) { return "PUT", someKey(r), "value=" + v },
	func(_ *rand.Rand, v string) (_, _, _ string) { return "POST", "/0", "value=" + v },
	func(_ *rand.Rand, v string) (_, _, _ string) { return "POST", "/1", "ttl=2&value=" + v },
	func(r *rand.Rand, v string) (_, _, _ string) { return "PUT", someKey(r), "value=v&prevValue=" + v },
	func(r *rand.Rand, _ string) (_, _, _ string) { return "PUT", someKey(r), "rewriter=true&ttl=600" },
	func(r *rand.Rand, _ string) (_, _, _ string) { return "DELETE", someKey(r), "" },
	func(r *rand.Rand, _ string) (_, _, _ string) { return "GET", someKey(r), "" },
	func(r *rand.Rand, _ string) (_, _, _ string) {
		return "POST", fmt.Sprint("/2/d", r.Int(), strings.Repeat("/d", 1<<r.IntN(12))), ""
	},
	func(*rand.Rand, string) (_, _, _ string) {
		return "POST", "/2/" + strings.Repeat("long", 5000), "ttl=600"
	},
}

// discard sends a request, and reads the answer without the cost of keeping or decoding it. It returns
// the status, or 0, because a refusal may cut a long request short.
func discard(c *http.Client, method, url, kind, body string) int {
	r, _ := http.NewRequest(method, url, strings.NewReader(body)) // the URL is valid
	r.Header.Set("Content-Type", kind)
	answer, err := c.Do(r)
	if err != nil {
		return 0
	}
	defer answer.Body.Close()
	_, _ = io.Copy(io.Discard, answer.Body)
	return answer.StatusCode
}

// neighbour sends some kinds of greedy requests on a few connections, with about so many MiB in all.
// Meanwhile a program like Patroni renews its leader key.
func neighbour(t *testing.T, r *rand.Rand, endpoint string, mib int) {
	filler := []string{"v", "v", "v", "\x01", "\xff"}[r.IntN(5)]
	value := strings.Repeat(filler, []int{4 << 10, 33 << 10, 100 << 10, 1 << 20, 1 << 20}[r.IntN(5)])
	kinds, clients := r.Perm(len(greeds))[:1+r.IntN(5)], 1<<r.IntN(5)
	t.Logf("kinds %v, %d clients, %d bytes of %q", kinds, clients, len(value), filler)
	encoded := url.QueryEscape(value)
	web := &http.Client{Transport: &http.Transport{MaxIdleConnsPerHost: clients + 1}}
	c := keys.Through(web, endpoint)
	defer c.Close()
	var sending sync.WaitGroup
	for client := range clients {
		r := rand.New(rand.NewPCG(r.Uint64(), 0))
		sending.Go(func() {
			for i := range min(mib<<20/len(value), 3000) / clients {
				method, key, form := greeds[kinds[r.IntN(len(kinds))]](r, encoded)
				discard(web, method, endpoint+"/v2/keys/greedy"+key, server.FormType, form)
				if client > 0 || i%10 > 0 {
					continue
				}
				renewal := keys.Form("value", "one", "prevValue", "one", "ttl", "600")
				if a, err := c.Do(t.Context(), "PUT", "/v2/keys/service/leader", renewal); err != nil || !a.OK() {
					t.Errorf("the leader key: %v, %v", a, err)
					return
				}
			}
		})
	}
	sending.Wait()
}

// fillUp writes until the quota refuses.
func fillUp(t *testing.T, endpoint string) {
	for value := strings.Repeat("v", 500<<10); ; {
		if a := server.Do(t, endpoint, "POST", "/v2/keys/greedy/fill", "value", value); a.ErrorCode == 111 {
			return
		} else if !a.OK() {
			t.Fatalf("%.300s", a)
		}
	}
}

// TestNoClientEndsAContainer: whatever v2 clients write, the server lives and starts again.
func TestNoClientEndsAContainer(t *testing.T) {
	for mib, rounds := range map[int]int{64: 4, 256: 1} {
		t.Run(fmt.Sprint(mib), func(t *testing.T) {
			r, o := seeds.Rand(t), server.Options{Binary: contained(t, mib), Dir: t.TempDir()}
			s := server.Start(t, o)
			server.Put(t, s.Endpoint, "/service/leader", "one")
			for range rounds {
				neighbour(t, r, s.Endpoint, mib)
				fillUp(t, s.Endpoint)
				neighbour(t, r, s.Endpoint, mib)
				server.Put(t, s.Endpoint, fmt.Sprint("/service/members/", r.Int()), "new")
				t.Logf("%d MiB of heap and stacks", s.Memory("RssAnon")>>20)
				s.Kill()
				s = server.Start(t, o)
				server.Do(t, s.Endpoint, "DELETE", "/v2/keys/greedy?recursive=true")
				server.Put(t, s.Endpoint, "/greedy/one", strings.Repeat("v", 1<<20))
			}
		})
	}
}

// TestNoClientEndsAClusterOfContainers: that holds for followers too, and for one whose full tree is
// replaced by a snapshot.
func TestNoClientEndsAClusterOfContainers(t *testing.T) {
	r, c := seeds.Rand(t), cluster.Start(t, cluster.Options{Size: 3, Steady: true, Direct: true, Args: []string{"--memory-limit", "40"}}) // as in 64 MiB
	leader := c.AwaitLeader()
	for _, m := range c.Without(leader) {
		m.Kill()
		m.Become(cluster.Binary{Path: contained(t, 64)})
		m.Start()
	}
	late, through := c.Without(leader)[0], c.Without(leader)[1]
	through.MustPut("/service/leader", "one")
	for range 2 {
		fillUp(t, through.Endpoint)
		neighbour(t, r, through.Endpoint, 32)
		late.MustPut("/service/late", "alive")
		late.Kill()
		server.Do(t, through.Endpoint, "DELETE", "/v2/keys/greedy?recursive=true")
		neighbour(t, r, through.Endpoint, 32)
		fillUp(t, through.Endpoint)
		// The member gets extra time. Escapes and deep paths can make a snapshot of 150 MB, and the
		// leader may write two before it sends one.
		late.Launch()
		c.Await("the late member serves", 5*server.Patience, func() error {
			_, err := server.FetchOK(http.DefaultClient, "GET", late.Endpoint+"/v2/keys/service/leader?quorum=true", "")
			return err
		})
		want := through.MustPut("/service/round", fmt.Sprint(r.Int())).Node.Value
		server.Until(t, "the late member has caught up", func() bool { return late.Value("/service/round") == want })
	}
}

// TestManualsKeysFit: a container of 64 MiB takes 100,000 keys, and starts with them.
func TestManualsKeysFit(t *testing.T) {
	o := server.Options{Binary: contained(t, 64), Dir: t.TempDir()}
	s := server.Start(t, o)
	out, err := exec.Command(server.Build(t), "bench", "fill", "--endpoints", s.Endpoint, "--clients", "16", "--keys", "100000").CombinedOutput()
	if t.Logf("%s", out); err != nil || strings.Contains(s.Log(), "--quota-v2-bytes") {
		t.Fatal(err)
	}
	s.Kill()
	server.Put(t, server.Start(t, o).Endpoint, "/after", "the start")
}

// TestCrowdsInAFullContainer: small requests that come together, or that no quota counts.
func TestCrowdsInAFullContainer(t *testing.T) {
	s := server.Start(t, server.Options{Binary: contained(t, 64)})
	large := strings.Repeat("v", 1<<20)
	server.Put(t, s.Endpoint, "/greedy/k", large)
	fillUp(t, s.Endpoint)
	crowd := func(clients int, key string, form url.Values, expected func(*keys.Answer) bool) {
		c := keys.New(s.Endpoint, clients)
		defer c.Close()
		var sending sync.WaitGroup
		for range clients {
			sending.Go(func() {
				if a, err := c.Do(t.Context(), "PUT", keys.Path(key), form); err != nil || !expected(a) {
					t.Errorf("%.200s, %v", a, err)
				}
			})
		}
		sending.Wait()
	}
	crowd(100, "/greedy/k", keys.Form("value", "x", "prevValue", "y"), func(a *keys.Answer) bool { return a.Cause == "[y != "+large+"]" })
	crowd(800, "/small", keys.Form("value", large[:30000]), func(a *keys.Answer) bool { return a.OK() || a.Status == 403 || a.Status == 503 })

	// Each answer that nobody reads keeps a value that is no longer in the tree.
	writer := server.HTTPClient(nil)
	escaped := "value=" + strings.Repeat("%01", 900<<10)
	for i := range 60 {
		stalled := server.Dial(t, s.Endpoint)
		fmt.Fprintf(stalled, "%s /v2/keys/greedy/k?wait=%t HTTP/1.1\r\nHost: a\r\n\r\n", []string{"GET", "DELETE"}[i%2], i%2 == 0)
		must.Return(t)(stalled.Read(make([]byte, 1)))
		if discard(writer, "PUT", s.Endpoint+"/v2/keys/greedy/k", server.FormType, escaped) == 0 {
			t.Fatalf("write %d got no answer", i)
		}
		writer.CloseIdleConnections()
	}

	for i := 0; ; i++ {
		role := fmt.Sprintf(`{"role":"r%d","permissions":{"kv":{"read":["/%s"]}}}`, i, large[:30000])
		status := discard(writer, "PUT", fmt.Sprint(s.Endpoint, "/v2/auth/roles/r", i), "application/json", role)
		if status != http.StatusCreated {
			if status != http.StatusServiceUnavailable || i < 50 {
				t.Errorf("role %d: status %d", i, status)
			}
			return
		}
	}
}

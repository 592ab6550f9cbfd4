//go:build long

package deployed

import (
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"pando/internal/wait"
	"pando/test/harness/hosts"
	"pando/test/harness/server"
)

// client writes new keys through both APIs, at one member after the other, until its test ends.
type client struct {
	t       *testing.T
	members []*hosts.Machine
	http    *http.Client

	writing sync.Mutex // held during a write, and to pause the client

	mu           sync.Mutex
	acknowledged []write
}

type write struct {
	member *hosts.Machine
	v3     bool
	key    string
}

func encode(key string) string { return base64.StdEncoding.EncodeToString([]byte(key)) }

func startClient(t *testing.T, network *hosts.Network, members []*hosts.Machine) *client {
	host := network.Boot("client", "echo ready; exec sleep infinity")
	c := &client{t: t, members: members, http: &http.Client{
		Transport: &http.Transport{DialContext: host.Dial, DisableKeepAlives: true}, Timeout: 10 * time.Second,
	}}
	var running sync.WaitGroup
	t.Cleanup(running.Wait)
	running.Go(func() {
		for i := 0; wait.Sleep(t.Context(), 50*time.Millisecond); i++ {
			if c.writing.TryLock() {
				c.send(write{members[i/2%len(members)], i%2 == 1, fmt.Sprint("/w/", i)})
				c.writing.Unlock()
			}
		}
	})
	return c
}

func (c *client) send(w write) {
	method, path, body := http.MethodPut, "/v2/keys"+w.key+"?value=1", ""
	if w.v3 {
		method, path, body = http.MethodPost, "/v3/kv/put", fmt.Sprintf(`{"key":%q}`, encode(w.key))
	}
	if _, err := c.call(w.member, method, path, body); err == nil {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.acknowledged = append(c.acknowledged, w)
	}
}

// call returns the body of a successful response.
func (c *client) call(m *hosts.Machine, method, path, body string) (string, error) {
	r, err := http.NewRequestWithContext(c.t.Context(), method, "http://"+m.Address+":2379"+path, strings.NewReader(body))
	if err != nil {
		return "", err
	}
	response, err := c.http.Do(r)
	if err != nil {
		return "", err
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err == nil && response.StatusCode >= http.StatusMultipleChoices {
		err = fmt.Errorf("%s: %s: %s", r.URL, response.Status, text)
	}
	return string(text), err
}

func (c *client) writes() []write {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Clone(c.acknowledged)
}

// pause returns when no write is under way.
func (c *client) pause() (resume func()) {
	c.writing.Lock()
	return c.writing.Unlock
}

// check waits until each member has acknowledged a further write in each API. Then every member has
// to have every key that was ever acknowledged.
func (c *client) check(after string) {
	c.t.Helper()
	before := len(c.writes())
	for _, m := range c.members {
		for _, v3 := range []bool{false, true} {
			server.Until(c.t, fmt.Sprintf("a write at %s (v3: %t) after %s", m.Name, v3, after), func() bool {
				return slices.ContainsFunc(c.writes()[before:], func(w write) bool { return w.member == m && w.v3 == v3 })
			})
		}
	}
	writes := c.writes()
	for _, m := range c.members {
		v2 := c.read(m, http.MethodGet, "/v2/keys/w?quorum=true", "")
		v3 := c.read(m, http.MethodPost, "/v3/kv/range", fmt.Sprintf(`{"key":%q,"range_end":%q}`, encode("/w/"), encode("/w0")))
		for _, w := range writes {
			listing, key := v2, w.key
			if w.v3 {
				listing, key = v3, encode(key)
			}
			if !strings.Contains(listing, `"`+key+`"`) {
				c.t.Fatalf("after %s, %s lacks %s (v3: %t), which %s has acknowledged", after, m.Name, w.key, w.v3, w.member.Name)
			}
		}
	}
	c.t.Logf("after %s, all members have all %d writes", after, len(writes))
}

func (c *client) read(m *hosts.Machine, method, path, body string) (listing string) {
	c.t.Helper()
	server.Eventually(c.t, "a read at "+m.Name, func() (err error) {
		listing, err = c.call(m, method, path, body)
		return err
	})
	return listing
}

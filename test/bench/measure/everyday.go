package measure

import (
	"cmp"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"pando/test/harness/server"
)

// memberRecord is a value like those that Patroni stores: JSON with many quotes.
const memberRecord = `{"conn_url":"postgres://10.0.0.11:5432/postgres","api_url":"http://10.0.0.11:8008/patroni",` +
	`"state":"running","role":"replica","xlog_location":67108960,"timeline":3}`

// formOf returns the form that writes size bytes of such records.
func formOf(size int) string {
	return "value=" + url.QueryEscape(strings.Repeat(memberRecord, size/len(memberRecord)+1)[:size])
}

var smallForm, largeForm = formOf(len(memberRecord)), formOf(64 << 10)

// everydayLoad is what one kind of client sends. Its figures are named after it.
type everydayLoad struct {
	name      string
	reconnect bool // each request has a new connection
	tls       bool
	snapshots bool   // it causes snapshots, which may end after the last request
	keys      int    // are written to /dir beforehand
	form      string // of those keys
	run       func(c *caller, d time.Duration) error
}

var everydayLoads = []everydayLoad{
	{name: "curl-get", reconnect: true, keys: 1, form: smallForm, run: repeated("GET", "/dir/0", "")},
	{name: "curl-put", reconnect: true, run: repeated("PUT", "/key", smallForm)},
	{name: "curl-tls", reconnect: true, tls: true, keys: 1, form: smallForm, run: repeated("GET", "/dir/0", "")},
	{name: "ttl-get", keys: 10, form: smallForm + "&ttl=3600", run: repeated("GET", "/dir?recursive=true", "")},
	{name: "ttl-put", run: repeated("PUT", "/key", smallForm+"&ttl=30")},
	{name: "list", keys: 1000, form: smallForm, run: repeated("GET", "/dir?recursive=true&sorted=true&quorum=true", "")},
	{name: "poll", run: polling(200)},
	{name: "large-get", keys: 1, form: largeForm, run: repeated("GET", "/dir/0", "")},
	{name: "large-put", snapshots: true, run: repeated("PUT", "/key", largeForm)},
	{name: "paced-put", run: paced},
}

// everyday measures loads whose clients use net/http. Each load has new servers.
func everyday(b *Bench, ctx context.Context, name string) {
	for _, l := range everydayLoads {
		l.take(b, ctx, name)
	}
}

func (l everydayLoad) take(b *Bench, ctx context.Context, name string) {
	owner := &owner{dir: b.Dir}
	defer owner.close()
	up, targets := setup{tls: l.tls}.startAll(b, ctx, name, owner)
	callers := map[string]*caller{}
	for subject, at := range targets {
		callers[subject] = newCaller(ctx, owner, at.first.Endpoint, at.options.TLS, l.reconnect)
	}
	for round := range b.Form.Rounds {
		up.round(ctx, name, 0, round, func(t *turn) figures {
			c := callers[t.subject.Name]
			if round == 0 {
				t.check(c.fill(l.keys, l.form))
			}
			return l.measure(t, c, targets[t.subject.Name].first)
		})
	}
}

// measure is one turn of the load.
func (l everydayLoad) measure(t *turn, c *caller, s *server.Server) figures {
	c.answered.Store(0)
	before, err := cpuTime(s)
	t.check(err)
	t.check(l.run(c, t.bench.Form.Duration/2))
	if l.snapshots {
		t.settle(s)
	}
	after, err := cpuTime(s)
	t.check(err)
	each := float64((after - before).Microseconds()) / float64(c.answered.Load())
	return figures{values: map[string]float64{l.name + "-cpu-us": each}}
}

// check ends the turn if there is an error.
func (t *turn) check(err error) {
	if err != nil {
		t.Fatal(err)
	}
}

// together runs so many clients, and returns the first of their errors when all have ended.
func together(clients int, run func(client int) error) error {
	errs := make([]error, clients)
	var running sync.WaitGroup
	for i := range clients {
		running.Go(func() { errs[i] = run(i) })
	}
	running.Wait()
	return cmp.Or(errs...)
}

// fewClients is how many clients repeat a request.
const fewClients = 8

// repeated has each client send one request again and again, at least once.
func repeated(method, path, form string) func(*caller, time.Duration) error {
	return func(c *caller, d time.Duration) error {
		end := time.Now().Add(d)
		return together(fewClients, func(int) error {
			for {
				_, err := c.call(method, path, form)
				if err != nil || time.Now().After(end) {
					return err
				}
			}
		})
	}
}

// paced has one client write about 100 times a second.
func paced(c *caller, d time.Duration) error {
	const interval = 10 * time.Millisecond
	return c.overwrite(smallForm, int(d/interval), interval)
}

// polling has watchers follow a key with waitIndex, while it is written 20 times a second. The load is
// light, so it lasts twice as long as the others.
func polling(watchers int) func(*caller, time.Duration) error {
	const interval = 50 * time.Millisecond
	return func(c *caller, d time.Duration) error {
		header, err := c.call("PUT", "/key", smallForm)
		if err != nil {
			return err
		}
		index, err := strconv.Atoi(header.Get("X-Etcd-Index"))
		if err != nil {
			return err
		}
		writes := int(2 * d / interval)
		return together(1+watchers, func(client int) error {
			if client == 0 {
				return c.overwrite(smallForm, writes, interval)
			}
			return c.follow(index+1, writes)
		})
	}
}

// caller sends requests for keys to one server. Any goroutine may use it.
type caller struct {
	ctx      context.Context
	client   *http.Client
	keys     string // the URL of the root
	answered atomic.Int64
}

func newCaller(ctx context.Context, o *owner, endpoint string, secure *tls.Config, reconnect bool) *caller {
	transport := &http.Transport{
		TLSClientConfig: secure, DisableKeepAlives: reconnect, DisableCompression: true, MaxIdleConnsPerHost: 1000,
	}
	if secure != nil { // etcd 3.4 has no post-quantum key exchange, and all servers should do the same work
		transport.TLSClientConfig = secure.Clone()
		transport.TLSClientConfig.CurvePreferences = []tls.CurveID{tls.X25519}
	}
	o.Cleanup(transport.CloseIdleConnections)
	return &caller{ctx: ctx, client: &http.Client{Transport: transport, Timeout: patience}, keys: endpoint + "/v2/keys"}
}

// open sends a request that has to succeed. The caller closes the response's body.
func (c *caller) open(method, path, form string) (*http.Response, error) {
	req, err := http.NewRequestWithContext(c.ctx, method, c.keys+path, strings.NewReader(form))
	if err != nil {
		return nil, err
	}
	if form != "" {
		req.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	}
	resp, err := c.client.Do(req)
	if err != nil {
		return nil, err
	}
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusCreated {
		resp.Body.Close()
		return nil, fmt.Errorf("%s %s: %s", method, path, resp.Status)
	}
	return resp, nil
}

// call is open, and reads the whole response.
func (c *caller) call(method, path, form string) (http.Header, error) {
	resp, err := c.open(method, path, form)
	if err != nil {
		return nil, err
	}
	defer resp.Body.Close()
	c.answered.Add(1)
	_, err = io.Copy(io.Discard, resp.Body)
	return resp.Header, err
}

// request returns a function that makes one call.
func (c *caller) request(method, path, form string) func() error {
	return func() error {
		_, err := c.call(method, path, form)
		return err
	}
}

// fill writes numbered keys to /dir.
func (c *caller) fill(keys int, form string) error {
	return together(busy, func(client int) error {
		for i := client; i < keys; i += busy {
			if _, err := c.call("PUT", fmt.Sprint("/dir/", i), form); err != nil {
				return err
			}
		}
		return nil
	})
}

// overwrite writes /key so many times, with a pause before each write.
func (c *caller) overwrite(form string, writes int, interval time.Duration) error {
	for range writes {
		pause(c.ctx, interval)
		if _, err := c.call("PUT", "/key", form); err != nil {
			return err
		}
	}
	return nil
}

// follow polls for so many events of /key, which has to be the only key that changes.
func (c *caller) follow(from, events int) error {
	for i := range events {
		if _, err := c.call("GET", fmt.Sprint("/key?wait=true&waitIndex=", from+i), ""); err != nil {
			return err
		}
	}
	return nil
}

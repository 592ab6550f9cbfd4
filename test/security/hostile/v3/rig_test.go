//go:build long

package v3

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"pando/test/harness/must"
	"pando/test/harness/server"
	"pando/test/harness/server/content"
)

// way is how a client reaches the v3 API.
type way struct {
	name      string
	tls, json bool
	library   bool // the client passes for a gRPC library, and gets gRPC's own transport
}

var (
	plain   = way{name: "gRPC"}
	secured = way{name: "TLS", tls: true}
	library = way{name: "TLS-library", tls: true, library: true}
	gateway = way{name: "JSON", json: true}
)

func eachWay(t *testing.T, test func(*testing.T, way)) {
	for _, w := range []way{plain, secured, library, gateway} {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			test(t, w)
		})
	}
}

// small is a machine on which clients get 64 MiB. Its limit only steers the garbage collector: what
// the server holds on to takes it beyond smallCap.
const (
	small    = "--memory-limit=256"
	smallCap = 400 << 20
)

var mebibyte = strings.Repeat("v", 1<<20)

// rig is a server and a well-behaved client.
type rig struct {
	*server.Server
	way
	t      *testing.T
	ctx    context.Context // caps the time of the test
	cancel context.CancelFunc
	trust  *tls.Config
	good   *clientv3.Client
	web    *http.Client
}

func newRig(t *testing.T, w way, flags ...string) *rig {
	o := server.Options{Args: append(flags, "--request-timeout=20000")} // for a busy machine
	if w.tls {
		o = server.Secure(t, o.Args...)
	}
	g := &rig{Server: server.Start(t, o), way: w, t: t, trust: o.TLS}
	g.ctx, g.cancel = context.WithTimeout(context.Background(), 2*server.Patience)
	t.Cleanup(g.cancel)
	g.good = connect(t, g.Endpoint, g.trust)
	g.web = &http.Client{Transport: &http.Transport{TLSClientConfig: g.trust.Clone()}, Timeout: server.Patience}
	return g
}

func connect(t *testing.T, endpoint string, trust *tls.Config) *clientv3.Client {
	return content.ConnectWith(t, clientv3.Config{Endpoints: []string{endpoint}, TLS: trust})
}

// fill puts n values of a mebibyte below big/.
func (g *rig) fill(n int) {
	g.t.Helper()
	for i := range n {
		_, err := g.good.Put(g.ctx, fmt.Sprintf("big/%03d", i), mebibyte)
		must.Succeed(g.t, err)
	}
}

// fetch sends a form or JSON, and returns the body of a successful answer.
func (g *rig) fetch(method, path, body string) (string, error) {
	r, _ := http.NewRequest(method, g.Endpoint+path, strings.NewReader(body))
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	answer, err := g.web.Do(r)
	if err != nil {
		return "", err
	}
	defer answer.Body.Close()
	text, err := io.ReadAll(answer.Body)
	if answer.StatusCode >= 300 {
		return "", fmt.Errorf("%s: %s %s", answer.Status, text, answer.Header.Get("X-Pando-Limit"))
	}
	return string(text), err
}

func (g *rig) metric(name string) int {
	g.t.Helper()
	text, err := g.fetch("GET", "/metrics", "")
	must.Succeed(g.t, err)
	value, err := server.ParseMetric(text, name)
	must.Succeed(g.t, err)
	return int(value)
}

func (g *rig) used(resource string) int {
	return g.metric(`pando_budget_used{resource="` + resource + `"}`)
}

// behave is one round of what a well-behaved client does.
func (g *rig) behave(events clientv3.WatchChan) error {
	put, err := g.good.Put(g.ctx, "good", mebibyte[:8000])
	if err != nil {
		return err
	}
	if seen := <-events; len(seen.Events) != 1 || seen.Events[0].Kv.ModRevision != put.Header.Revision {
		return fmt.Errorf("the watch saw %d events: %v", len(seen.Events), seen.Err())
	}
	_, err = g.good.Get(g.ctx, "good", clientv3.WithPrefix())
	_, inV2 := g.fetch("PUT", "/v2/keys/good", "value=x")
	_, inJSON := g.fetch("POST", "/v3/kv/range", `{"key":"Z29vZA=="}`)
	return errors.Join(err, inV2, inJSON)
}

// withstand runs a load beside a well-behaved client, and kills a server that exceeds the cap. The
// load's context ends after it. By then the budget must have got back all that was taken.
func (g *rig) withstand(capBytes int64, load func(context.Context)) {
	g.t.Helper()
	ctx, leave := context.WithCancel(g.ctx)
	defer leave()
	events := g.good.Watch(ctx, "good", clientv3.WithCreatedNotify())
	<-events
	var peak int64
	func() {
		defer g.repeat(50*time.Millisecond, func() error { return g.behave(events) })()
		defer g.repeat(20*time.Millisecond, func() error {
			if peak = max(peak, g.Memory("RssAnon")); peak > capBytes {
				g.Signal(syscall.SIGKILL)
				g.cancel()
				return fmt.Errorf("the server took more than %d MiB", capBytes>>20)
			}
			return nil
		})()
		load(ctx)
	}()
	g.t.Logf("at most %d MiB", peak>>20)
	must.Succeed(g.t, g.behave(events))
	leave()
	server.Eventually(g.t, "the budget is returned", func() error {
		if m, s, w := g.used("memory"), g.used("streams"), g.used("watchers"); m != 0 || s != 0 || w != 0 {
			return fmt.Errorf("%d bytes, %d streams, %d watchers", m, s, w)
		}
		return nil
	})
}

// repeat calls do until it fails or stop is called.
func (g *rig) repeat(pause time.Duration, do func() error) (stop func()) {
	var err error
	return server.Repeat(g.t, pause, func(int) {
		if err != nil {
			return
		}
		if err = do(); err != nil {
			g.t.Error("beside the load:", err)
		}
	})
}

// together calls do n times at once.
func together(n int, do func(i int)) {
	var all sync.WaitGroup
	for i := range n {
		all.Go(func() { do(i) })
	}
	all.Wait()
}

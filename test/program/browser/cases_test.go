//go:build long

package browser

import (
	"bytes"
	"io"
	"log"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"strings"
	"sync"
	"testing"

	"pando/test/harness/must"
	"pando/test/harness/need"
	"pando/test/harness/server"
)

// startControlled starts a server, and returns its endpoint and a URL that controls it. The path /stop
// kills the server, /start starts it again, and /empty starts it on an empty data directory.
func startControlled(t *testing.T, args ...string) (endpoint, control string) {
	options := server.Options{Dir: t.TempDir() + "/data", Client: server.FreeAddr(t), Peer: server.FreeAddr(t), Args: args}
	s := server.Start(t, options)
	orders := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/empty" {
			options.Dir = t.TempDir() + "/data"
		}
		if r.URL.Path == "/stop" {
			s.Kill()
		} else if !s.Running() {
			s = server.Start(t, options)
		}
	}))
	t.Cleanup(orders.Close)
	return s.Endpoint, orders.URL
}

func TestLiveIsTrue(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		endpoint, control := startControlled(t)
		walk(t, "live.js", endpoint, api, control)
	})
}

func TestPageIsTruthful(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		endpoint, control := startControlled(t)
		walk(t, "truthful.js", endpoint, api, control)
	})
}

func TestWritesAreAgreed(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		s, _ := start(t)
		share(t, s, "/both")
		walk(t, "agreed.js", s.Endpoint, api)
	})
}

func TestKeysWithAHeartbeat(t *testing.T) {
	t.Parallel()
	s, _ := start(t)
	walk(t, "heartbeat.js", s.Endpoint, "v2")
}

func TestPromisesAreKept(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		s, _ := start(t, "--max-txn-ops=200")
		walk(t, "promises.js", s.Endpoint, api)
		expectNoWarning(t, s, "outdated and cleared")
	})
}

func TestRestartEndsAToken(t *testing.T) {
	t.Parallel()
	endpoint, control := startControlled(t, "--bcrypt-cost=4")
	put3(t, endpoint, 0, "/k", "1")
	enablePasswords3(t, endpoint)
	walk(t, "restarted.js", endpoint, control)
}

func TestUnusualNamesAndSizes(t *testing.T) {
	need.Full(t)
	inEachAPI(t, func(t *testing.T, api string) {
		s, _ := start(t)
		walk(t, "unusual.js", s.Endpoint, api)
	})
}

func TestSignOutAndFewRights(t *testing.T) {
	inEachAPI(t, func(t *testing.T, api string) {
		onlyV2InCI(t, api)
		walk(t, "signout.js", startWithShare(t).Endpoint, api)
	})
}

// cuttingProxy is a reverse proxy whose network can be cut in the middle of a write.
type cuttingProxy struct {
	*httptest.Server
	next http.Handler

	mu     sync.Mutex
	writes int // that are passed on until the cut; 0 if no cut is planned
	cut    bool
}

func (p *cuttingProxy) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, _ := io.ReadAll(r.Body) // the browser may have left
	r.Body = io.NopCloser(bytes.NewReader(body))
	isWrite := r.Method == http.MethodPut || strings.HasSuffix(r.URL.Path, "/v2/txn") || bytes.Contains(body, []byte("request_put"))
	wasCut, isCut := p.note(r.URL.Path, isWrite)
	switch {
	case !strings.HasPrefix(r.URL.Path, "/store/"):
	case !isCut:
		p.next.ServeHTTP(w, r)
	case wasCut:
		panic(http.ErrAbortHandler)
	default:
		p.next.ServeHTTP(httptest.NewRecorder(), r)
		p.CloseClientConnections()
	}
}

// note takes a request, and reports whether the network is cut before and after it.
func (p *cuttingProxy) note(path string, isWrite bool) (before, after bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	before = p.cut
	switch {
	case path == "/cut":
		p.writes = 2
	case path == "/heal":
		p.cut = false
	case isWrite && p.writes > 0:
		p.writes--
		p.cut = p.writes == 0
	}
	return before, p.cut
}

func TestNetworkCutBehindAPrefix(t *testing.T) {
	need.Full(t)
	inEachAPI(t, func(t *testing.T, api string) {
		s, _ := start(t, "--max-txn-ops=1000") // so that no write of v3's undo is refused as too large
		target, err := url.Parse(s.Endpoint)
		must.Succeed(t, err)
		forward := httputil.NewSingleHostReverseProxy(target)
		forward.ErrorLog = log.New(io.Discard, "", 0)
		p := &cuttingProxy{next: http.StripPrefix("/store", forward)}
		p.Server = httptest.NewUnstartedServer(p)
		p.Start()
		defer p.Close()
		walk(t, "cut.js", p.URL+"/store", api, p.URL)
	})
}

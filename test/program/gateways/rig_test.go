//go:build long

package gateways

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"log"
	"net"
	"net/http"
	"net/http/httputil"
	"regexp"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"go.uber.org/zap"

	"pando/internal/api/proxy"
	"pando/internal/host"
	"pando/internal/network/urls"
	"pando/internal/security/budget"
	"pando/test/harness/must"
)

// A fault is a gateway's own HTTP status, or one of these.
const (
	reset  = "reset"
	freeze = "frozen connections" // all open connections deliver nothing, and new connections work
	stall  = "silent request"     // the connection still works, and answers gRPC's pings
)

// cell is one fault at one place.
type cell struct {
	between string // with "nothing", the gateway only plays the network
	fault   any
	after   bool // the member gets the request
}

func (c cell) String() string { return fmt.Sprintf("%s,%v,after=%t", c.between, c.fault, c.after) }

func (c cell) silent() bool { return c.fault == freeze || c.fault == stall }

// repeats reports whether the fault is a redirect that asks for the same request again.
func (c cell) repeats() bool { return slices.Contains([]any{301, 302, 307, 308}, c.fault) }

// redirects lead back to the gateway. Only a 303 can come after the member has got the request.
var redirects = []cell{
	{"gateway", 301, false}, {"gateway", 302, false}, {"gateway", 307, false}, {"gateway", 308, false},
	{"gateway", 303, false}, {"gateway", 303, true},
}

func cells() (all []cell) {
	for between, faults := range map[string][]any{
		"nothing":   {reset, freeze},
		"gateway":   {404, 408, 429, 502, 503, 504, reset, stall},
		"our proxy": {404, 408, 429, 502, 503, 504, reset, freeze}, // the faults are behind the proxy
	} {
		for _, fault := range faults {
			all = append(all, cell{between, fault, false}, cell{between, fault, true})
		}
	}
	return append(all, redirects...)
}

// network is TCP, or its imitation in virtual time. It has one member.
type network struct {
	member string // address
	listen func() (l net.Listener, address string)
	dial   urls.Dial // nil: TCP
}

// swallowed is the value whose event a gateway loses, if it fails after it has passed a watch on.
const swallowed = "first-value"

// gateway passes requests on, except for the first request that matches target.
type gateway struct {
	cell
	network
	target *regexp.Regexp
	// endpoints both lead here, so a client can fail over.
	endpoints []string
	// struck is set when the target has come, and has reached the member if the cell says so.
	struck  atomic.Bool
	matches atomic.Int32
	// likeEtcd hides the parameters that make a member send bookmarks.
	likeEtcd atomic.Bool
	conns    sync.Map // of *conn
}

func startGateway(t *testing.T, n network, c cell, target string) *gateway {
	g := &gateway{cell: c, network: n, target: regexp.MustCompile(target)}
	for range 2 {
		l, address := n.listen()
		serveBoth(t, listener{l, g}, g)
		g.endpoints = append(g.endpoints, "http://"+address)
	}
	if c.between == "our proxy" {
		g.endpoints = startProxy(t, n, g.endpoints)
	}
	return g
}

// serveBoth serves HTTP/1 and HTTP/2.
func serveBoth(t *testing.T, l net.Listener, h http.Handler) {
	port := &http.Server{Handler: h, Protocols: new(http.Protocols)}
	port.Protocols.SetHTTP1(true)
	port.Protocols.SetUnencryptedHTTP2(true)
	serve(t, port, l)
}

func serve(t *testing.T, port *http.Server, l net.Listener) {
	var serving sync.WaitGroup
	serving.Go(func() { _ = port.Serve(l) })
	t.Cleanup(func() {
		_ = port.Close()
		serving.Wait()
	})
}

func startProxy(t *testing.T, n network, members []string) (endpoints []string) {
	cfg := proxy.Config{
		FS: host.FS(), DataDir: t.TempDir(), Logger: zap.NewNop(), FailureWait: 5 * time.Second, RefreshInterval: time.Hour,
		Budget:    budget.New(budget.Options{}),
		Bootstrap: func(context.Context) ([]string, error) { return members, nil },
		Ask: func(context.Context, string) (proxy.Cluster, error) {
			return proxy.Cluster{ID: 1, PeerURLs: members, ClientURLs: members}, nil
		},
	}
	if n.dial != nil {
		cfg.Transport = func(proxy.Connect) *http.Transport { return &http.Transport{DialContext: n.dial} }
	}
	p, err := proxy.New(t.Context(), cfg)
	must.Succeed(t, err)
	t.Cleanup(p.Close)
	for range 2 {
		l, address := n.listen()
		port := &http.Server{Handler: p}
		p.Attach(port)
		serve(t, port, l)
		endpoints = append(endpoints, "http://"+address)
	}
	return endpoints
}

func (g *gateway) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	if !g.target.MatchString(r.Method+" "+r.RequestURI) || g.matches.Add(1) > 1 {
		g.forward(w, r, nil)
		return
	}
	if g.after {
		g.forward(w, r, func(resp *http.Response) error { return g.swallow(w, resp) })
	}
	g.struck.Store(true)
	switch g.fault {
	case reset:
		for c := range g.conns.Range {
			_ = c.(*conn).Close()
		}
	case freeze:
		g.freeze()
	case stall:
		_, _ = io.Copy(io.Discard, r.Body) // only then is a closed connection noticed
		<-r.Context().Done()
	case 301, 302, 303, 307, 308:
		http.Redirect(w, r, r.RequestURI, g.fault.(int))
	default:
		http.Error(w, "the gateway's own page", g.fault.(int))
	}
}

func (g *gateway) freeze() {
	for c := range g.conns.Range {
		c.(*conn).frozen.Store(true)
	}
}

// swallow reads a response, or a stream up to its first event. Silence begins after the header.
func (g *gateway) swallow(w http.ResponseWriter, resp *http.Response) error {
	if g.silent() {
		w.Header()["Content-Type"], w.Header()["X-Etcd-Index"] = resp.Header["Content-Type"], resp.Header["X-Etcd-Index"]
		w.Header()["Etag"] = resp.Header["Etag"]
		w.WriteHeader(resp.StatusCode)
		w.(http.Flusher).Flush()
	}
	g.struck.Store(true)
	var body bytes.Buffer
	for !bytes.HasSuffix(body.Bytes(), []byte(swallowed)) {
		if _, err := io.CopyN(&body, resp.Body, 1); err != nil {
			break
		}
	}
	return io.EOF
}

func (g *gateway) forward(w http.ResponseWriter, r *http.Request, intercept func(*http.Response) error) {
	ctx, cancel := context.WithCancel(r.Context())
	defer cancel()
	transport := &http.Transport{DialContext: g.dial, Protocols: new(http.Protocols), DisableKeepAlives: true}
	transport.Protocols.SetHTTP1(r.ProtoMajor == 1)
	transport.Protocols.SetUnencryptedHTTP2(r.ProtoMajor == 2)
	p := httputil.ReverseProxy{Transport: transport, ErrorLog: log.New(io.Discard, "", 0)}
	p.Rewrite = func(r *httputil.ProxyRequest) {
		query := r.In.URL.Query()
		if g.likeEtcd.Load() {
			query.Del("waitTimeout")
			query.Del("heartbeat")
		}
		r.Out.URL.Scheme, r.Out.URL.Host, r.Out.URL.RawQuery = "http", g.member, query.Encode()
	}
	if intercept != nil {
		p.ErrorHandler = func(http.ResponseWriter, *http.Request, error) {}
		p.ModifyResponse = func(resp *http.Response) error {
			defer cancel() // or the proxy would wait for the end of a stream
			return intercept(resp)
		}
	}
	p.ServeHTTP(w, r.WithContext(ctx))
}

type listener struct {
	net.Listener
	g *gateway
}

func (l listener) Accept() (net.Conn, error) {
	accepted, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	c := &conn{Conn: accepted}
	l.g.conns.Store(c, true)
	return c, nil
}

// conn drops all bytes once it is frozen.
type conn struct {
	net.Conn
	frozen atomic.Bool
}

func (c *conn) Read(p []byte) (int, error) {
	for {
		n, err := c.Conn.Read(p)
		if err != nil || !c.frozen.Load() {
			return n, err
		}
	}
}

func (c *conn) Write(p []byte) (int, error) {
	if c.frozen.Load() {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

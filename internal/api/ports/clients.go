package ports

import (
	"context"
	"net"
	"net/http"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/httpapi"
	"pando/internal/api/grpcserver"
	"pando/internal/api/httpserver"
	"pando/internal/api/proxy"
	v3 "pando/internal/api/v3"
	"pando/internal/network/httpconn"
	"pando/internal/network/socket"
	"pando/internal/security/access"
	"pando/internal/security/budget"
	"pando/internal/wait"
)

// RPC is the server of the v3 API. Serve returns when its owner closes it.
type RPC interface {
	Serve(net.Listener) error
	http.Handler           // gRPC that net/http has read
	Gateway() http.Handler // JSON
}

// Served is the member whose clients a port serves. The first four methods let many writes go
// through the log without a goroutine for each.
type Served interface {
	// Opened is closed when keys are served, and Crowded reports whether writes come several at a time.
	Opened() <-chan struct{}
	Crowded() bool
	// MayWait reports whether a write of a key may have to wait before it is proposed.
	MayWait(key string, deletes bool) bool
	// Drive is called once after the handlers of requests that came together.
	Drive()
	// AwaitOpen waits for Opened as long as a request would.
	AwaitOpen(ctx context.Context) error
	// SendsElsewhere reports whether a client that this member refuses should try another member.
	SendsElsewhere() bool
}

// The servers of a port find these by type assertion.
var (
	_ httpconn.InstantHandler = instantReads{}
	_ httpserver.Conn         = (*limitedConn)(nil)
	_ httpapi.Conn            = (*limitedConn)(nil)
	_ httpconn.ClosedTeller   = (*limitedConn)(nil)
	_ httpserver.Conn         = (*secureHTTP1Conn)(nil)
	_ httpapi.Conn            = (*secureHTTP1Conn)(nil)
	_ httpserver.Revocable    = (*secureHTTP1Conn)(nil)
	_ grpcserver.Secure       = secureRPCConn{}
)

// bodyTimeout is how long the body of a plain request may take: it is no longer than a chunk of those that httpapi reads.
const bodyTimeout = 30 * time.Second

// clientPort spreads the connections of a member's clients over package httpserver, gRPC and net/http.
type clientPort struct {
	*Ports
	member Served
	limits config.Limits
	budget *budget.Budget
	// All are nil without the v3 API. sniffed gets HTTP/2 over TLS that turned out not to be gRPC.
	// anyPings is toRPC for clients that may ping as they like.
	toRPC, anyPings, sniffed *httpserver.Inbox
}

// ServeClients begins to answer a member's clients, and its monitoring. rpc is nil without the v3
// API. Each connection gets an account in b. apiLog gets the panics of handlers.
func (p *Ports) ServeClients(api http.Handler, rpc RPC, member Served, b *budget.Budget, apiLog *zap.Logger) {
	c := &clientPort{Ports: p, member: member, limits: p.cfg.Limits, budget: b}
	h := p.refuseOtherNames(p.cfg.ListenClient, refuseOtherSites(p.cfg.CORS, c.withV3(api, rpc)))
	h = access.OnlyHosts(p.cfg.Hosts, h, p.logWrongHost)
	if p.network != nil { // package httpserver needs real sockets
		server := httpapi.NewHTTPServer(h, p.log, c.limits)
		openAccounts(server, b)
		p.serve(&p.clients, "client", server)
		return
	}
	p.ownServer = httpserver.New(instantReads{h, member.Opened()}, httpserver.Options{
		HeaderTimeout: c.limits.HeaderTimeout, IdleTimeout: c.limits.IdleTimeout, BodyTimeout: bodyTimeout,
		HeaderBytes: c.limits.HeaderBytes, KeepUnsent: p.scarceMemory, Logger: apiLog,
		Held: member.Drive, Elsewhere: lastsLong,
		Brief: func(r *http.Request) bool {
			return wait.Closed(member.Opened()) && member.Crowded() && httpapi.IsWrite(r) &&
				!member.MayWait(strings.TrimPrefix(r.URL.Path, "/v2/keys"), r.Method == http.MethodDelete)
		},
	})
	var others net.Listener = wrongSchemes{p.ownServer.Others(), p}
	if rpc != nil {
		c.limits.Streams = p.cfg.Limits.RPCStreams // a connection learns its limit before it shows whether it speaks gRPC
		c.toRPC, c.anyPings, c.sniffed = httpserver.NewInbox(), httpserver.NewInbox(), httpserver.NewInbox()
		others = sorter{others, c.handOverRPC, false}
	}
	forHTTP, forRPC := c.newServer(h), c.newServer(onlyRPC(rpc))
	p.accept(forHTTP.Serve, others)
	if rpc != nil {
		p.accept(rpc.Serve, c.toRPC)
		p.accept(rpc.Serve, grpcserver.AnyPings{Listener: c.anyPings})
		c.serveSniffed(h)
	}
	for _, l := range p.clients.listeners {
		server, name := forHTTP, "client"
		if l.onlyRPC {
			server, name = forRPC, "gRPC"
		}
		p.log.Info("serving " + name + " requests on " + l.url())
		switch {
		case l.secure:
			c.serveSecure(l, server)
		case l.onlyRPC:
			p.accept(server.Serve, sorter{l.Listener, c.handOverRPC, true})
		default:
			p.accept(p.ownServer.Serve, l.Listener)
		}
	}
	p.serveMetrics(api)
}

// admitRPC holds a gRPC connection until the member serves keys, and closes the connection if the member
// is far behind. A gRPC client sends calls to every member that completes the handshake, whatever that
// member responds. Without a leader the connection is admitted in the end, so that its calls get errors.
func (p *clientPort) admitRPC(c net.Conn) bool {
	refused := p.member.AwaitOpen(p.life) != nil && p.member.SendsElsewhere()
	if refused {
		c.Close()
	}
	return !refused
}

// handOverRPC passes a connection without TLS to the gRPC server, and does not wait. The limit on
// connections bounds the goroutines.
func (p *clientPort) handOverRPC(c net.Conn) {
	p.wg.Go(func() {
		if p.admitRPC(c) {
			p.toRPC.HandOver(c)
		}
	})
}

// lastsLong recognizes what lasts as long as asked for: profiles, backups, and watches of the v3 API.
// It includes what asks other members, because only net/http tells a handler that its client has left.
func lastsLong(path string) bool {
	return strings.HasPrefix(path, "/debug/") || path == "/v2/snapshot" || path == "/v2/history" ||
		path == "/v2/top" || path == "/v2/migration" || httpapi.IsPast(path) || v3.InJSON(path)
}

// withV3 adds to api what HTTP clients have of the v3 API: JSON, and gRPC over TLS.
func (p *clientPort) withV3(api http.Handler, rpc RPC) http.Handler {
	if rpc == nil {
		return api
	}
	gateway := httpapi.WithCORS(p.cfg.CORS, httpconn.FailoverGateway(rpc.Gateway(), p.member.SendsElsewhere))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch {
		case isRPC(r):
			rpc.ServeHTTP(w, r)
		case v3.InJSON(r.URL.Path) && !p.cfg.APIs.GatewayOff:
			gateway.ServeHTTP(w, r)
		default:
			api.ServeHTTP(w, r)
		}
	})
}

// onlyRPC answers, on a port for gRPC alone, the clients that offer HTTP/1.1 in their TLS handshake.
func onlyRPC(rpc RPC) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if isRPC(r) {
			rpc.ServeHTTP(w, r)
			return
		}
		http.Error(w, "only gRPC is spoken here: HTTP is served on --listen-client-http-urls", http.StatusNotFound)
	}
}

func isRPC(r *http.Request) bool {
	return r.ProtoMajor == 2 && strings.HasPrefix(r.Header.Get("Content-Type"), "application/grpc")
}

// newServer returns an HTTP server that ShutdownClients ends.
func (p *clientPort) newServer(h http.Handler) *http.Server {
	server := httpapi.NewHTTPServer(h, p.log, p.limits)
	follow := server.ConnState
	server.ConnState = func(c net.Conn, state http.ConnState) {
		if follow(c, state); state != http.StateNew { // a securePort has reported that before the handshake
			p.clients.certs.ConnState(c, state)
		}
	}
	openAccounts(server, p.budget)
	p.clients.servers = append(p.clients.servers, server)
	return server
}

// ServeProxy begins to answer a proxy's clients, and its monitoring.
func (p *Ports) ServeProxy(to *proxy.Proxy, b *budget.Budget) {
	cfg := p.cfg
	for _, l := range cfg.ListenClient {
		p.log.Info("proxy: listening for client requests on " + l.URL)
	}
	h := p.refuseOtherNames(cfg.ListenClient, httpapi.WithCORS(cfg.CORS, vouchForSites(cfg.CORS, to)))
	if cfg.Proxy.ReadOnly {
		h = proxy.ReadOnly(h)
	}
	limits := cfg.Limits
	limits.Streams = cfg.Limits.RPCStreams // as for a member
	server := httpapi.NewHTTPServer(access.OnlyHosts(cfg.Hosts, h, func(*http.Request) {}), p.log, limits)
	to.Attach(server)
	openAccounts(server, b)
	p.serve(&p.clients, "client", server, clientProtocols...)
	p.serveMetrics(to)
}

// openAccounts gives each connection of a port an account in a budget, and limits its unsent bytes.
func openAccounts(port *http.Server, b *budget.Budget) {
	remember := port.ConnContext
	port.ConnContext = func(ctx context.Context, c net.Conn) context.Context {
		ours := socketOf(c)
		ours.limitUnsent()
		account := b.Open(ours.Conn)
		if ours.account.Store(account); ours.Closed() { // its certificate has just been revoked
			account.Close()
		}
		return budget.NewContext(remember(ctx, c), account)
	}
}

// limitUnsent makes writes follow the client's reads, as package httpconn needs. A handler of net/http
// cannot reach its socket, so the limit holds for the connection's whole life.
func (c *limitedConn) limitUnsent() {
	below := c.Conn
	if c.wire != nil {
		below = c.wire.Conn
	}
	if tcp, ok := socket.Direct(below).(*socket.Conn); ok {
		tcp.LimitUnsent(httpconn.MaxUnsent)
	}
}

// Package proxy passes the requests of clients on to the members of a cluster, and keeps itself informed of who they are.
//
// It promises what etcd's proxy does (docs/dev/spec/server.md, section 6): its flags, its answers where there is no
// member, its file DATA/proxy/cluster. Beyond that:
//
//   - Bytes go through as they come, in both directions: a watch's headers at once, an event when it happens. Of a request or
//     an answer no more than a buffer is in memory.
//   - A write is applied at most once. Another member is tried only if nothing could be sent to the first, or if that
//     member has refused a small v2 write with 503. If the answer is lost, the client is told. Reads are tried everywhere.
//   - Members are asked for the member list all at once, at intervals and when one of them has failed. Most votes win, and a
//     list is never exchanged for none: what was known last is what is tried. Another cluster ID is followed
//     only if it looks like a restore (knownCluster.continuesAs).
//   - gRPC calls and WebSockets go through, too. The proxy's certificate never names the user of a client's request.
//
// The proxy keeps one order of client URLs for HTTP and one for gRPC, and uses the first URL. No client's request makes
// another client's request fail. While one member can serve, a client that retries is served within seconds. While the
// members are healthy, the proxy stays with one, but in doubt it moves. These rules keep that law:
//
//   - A member rests only for what no request can cause: no connection could be made, or another cluster answers.
//   - Whatever a request may have caused only puts the member last, where it is still tried.
//   - Proxy.blame alone says whose fault an error is.
//   - The proxy's one question is who leads (Proxy.check). It finds another cluster, a silent member and a member without a
//     leader. Failed requests count too, because a member can pass every question and still fail its clients.
//
// The package asks of its caller: an HTTP server that keeps the limits of a client port, given to Attach; StopWatches, then the
// end of that server, then Close.
package proxy

import (
	"context"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/fsys"
	"pando/internal/security/budget"
)

// Config is what a proxy has to know.
type Config struct {
	FS      fsys.FS
	DataDir string // the file is DataDir/proxy/cluster
	// Bootstrap returns the peer URLs to begin with. It is called by New, if there is no file, and may take its time.
	Bootstrap func(context.Context) ([]string, error)
	// Ask reads the member list from a peer URL. It is called from several goroutines and keeps the context's deadline.
	Ask func(ctx context.Context, peerURL string) (Cluster, error)
	// Transport makes the transport to the members around a function that connects, and decides about TLS. New sets its other
	// fields. nil is net/http's.
	Transport func(Connect) *http.Transport
	// SecureRPC adds TLS for gRPC to a function that connects: the result returns a *tls.Conn that has agreed on HTTP/2.
	// nil is net/http's way.
	SecureRPC func(Connect) Connect
	// Budget bounds the open requests of HTTP/2, and the memory of streamed responses.
	Budget *budget.Budget
	// CORS says that the caller adds CORS headers: those of the members are dropped, since browsers take no two.
	CORS bool
	// CheckCluster has a client URL asked for its cluster and its leader, before requests are sent to it.
	CheckCluster bool

	FailureWait, RefreshInterval           time.Duration // as config.Proxy has them
	DialTimeout, WriteTimeout, ReadTimeout time.Duration
	Logger                                 *zap.Logger
}

// Connect opens a connection, as net.Dialer.DialContext does.
type Connect = func(ctx context.Context, network, address string) (net.Conn, error)

// Cluster is what a member says of its cluster.
type Cluster struct {
	ID         uint64
	PeerURLs   []string // of all members
	ClientURLs []string // of those that have published them
	NamedURLs  []string // NAME=PEER-URL, of those that have a name
}

// Proxy is a running proxy: an http.Handler for the client port. Any goroutine may call its methods.
type Proxy struct {
	cfg       Config
	log       *zap.Logger
	file      clusterFile
	endpoints endpoints
	transport *http.Transport
	forward   http.Handler
	metrics   *metrics
	pace      time.Duration // paceTimeout

	// gRPC has its own order of members, and its own way to them.
	rpcEndpoints endpoints
	rpcTransport *http.Transport

	// These fields are the refresher's.
	known, written knownCluster // as seen last, and as in the file
	silent         bool         // nobody answers
	stranger       uint64       // the other cluster that the log has warned of

	cluster atomic.Uint64 // known.ID, for any goroutine

	looked    chan struct{} // closed when the members have been asked once
	hurry     chan struct{} // holds one wish to ask them soon
	life      context.Context
	cancel    context.CancelFunc
	watches   context.Context // ends when watches are to end
	stop      context.CancelFunc
	refresher sync.WaitGroup
}

// New reads the file, or asks for peer URLs to begin with, and begins to look for the members. It does not wait until one has
// been found.
func New(ctx context.Context, cfg Config) (*Proxy, error) {
	p := &Proxy{
		cfg: cfg, log: cfg.Logger, file: newClusterFile(cfg.FS, cfg.DataDir),
		transport: newTransport(cfg), rpcTransport: newRPCTransport(cfg), metrics: newMetrics(), pace: paceTimeout,
		looked: make(chan struct{}), hurry: make(chan struct{}, 1),
		rpcEndpoints: endpoints{rpc: true},
	}
	known, found, err := p.file.load()
	switch {
	case err != nil:
		return nil, err
	case found:
		p.log.Info("proxy: using peer urls from the cluster file", zap.Strings("urls", known.PeerURLs), zap.String("file", p.file.name))
		p.written = known
	default:
		if known.PeerURLs, err = cfg.Bootstrap(ctx); err != nil {
			return nil, err
		}
		if err := p.file.makeDir(); err != nil {
			return nil, err
		}
		p.log.Info("proxy: using peer urls", zap.Strings("urls", known.PeerURLs))
	}
	p.known = known
	p.cluster.Store(known.ID)
	p.forward = p.forwarder()
	p.life, p.cancel = context.WithCancel(context.Background())
	p.watches, p.stop = context.WithCancel(p.life)
	p.refresher.Go(p.keepInformed)
	return p, nil
}

// StopWatches cuts all watches, and refuses none that follow: nothing else would end them.
func (p *Proxy) StopWatches() { p.stop() }

// Close ends the search for members and waits for it. Requests must have ended.
func (p *Proxy) Close() {
	p.cancel()
	p.refresher.Wait()
	p.transport.CloseIdleConnections()
}

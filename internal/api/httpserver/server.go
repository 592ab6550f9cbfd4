package httpserver

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"math"
	"net"
	"net/http"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/host"
	"pando/internal/network/httpconn"
	"pando/internal/network/socket"
	"pando/internal/wait"
)

// Conn is a connection that a listener returns.
type Conn interface {
	net.Conn
	// NetConn returns the connection inside. Plain requests are read from it, and answered on it.
	// With TLS it is a *socket.Secured.
	NetConn() net.Conn
	// Unread makes the next reads return b first. It keeps b.
	Unread(b []byte)
	// Refused reports whether there are too many connections. Then net/http gets this one, to say
	// so.
	Refused() bool
}

// Revocable is a Conn that somebody else may close. The poller would not report that.
type Revocable interface {
	// OnClose has tell called after each Close, until Unread.
	OnClose(tell func())
}

// Options configure a Server. No duration may be 0.
type Options struct {
	// HeaderTimeout is how long a head may take, from its first byte. The first one on a connection
	// counts from when that was accepted.
	HeaderTimeout time.Duration
	// IdleTimeout is how long a connection may be idle. It may last a quarter and parkAfter longer.
	IdleTimeout time.Duration
	// BodyTimeout is how long the body of a plain request may take, and how long it may wait for memory.
	BodyTimeout time.Duration
	// HeaderBytes is the length of the longest head that is plain, if that is less than
	// readBufferSize.
	HeaderBytes int
	// KeepUnsent says that the listener has limited the unsent bytes of each socket for good.
	KeepUnsent bool
	// Elsewhere returns true for paths that net/http has to serve, because their handlers need the
	// end of r.Context(). nil: there are none.
	Elsewhere func(path string) bool
	// Brief returns true for requests whose handler does not wait if response.MayWait says so: they
	// need no goroutine. It is not asked about a GET. nil: there are none.
	Brief func(*http.Request) bool
	// Held is called when handlers may have held their responses, once for all requests that came
	// together. Several goroutines may call it at once. nil: nobody wants to know.
	Held func()
	// Logger logs the panics of handlers. nil: they are not logged.
	Logger *zap.Logger
}

// Server serves plain requests, and hands other connections over to net/http.
type Server struct {
	handler http.Handler
	instant httpconn.InstantHandler // handler, or nil
	options Options
	netHTTP *Inbox
	poller  *poller // nil: there is no epoll, and net/http serves everything
	// The workers for responses after Park, and for those after Hold.
	parkedWorkers, heldWorkers workers
	// bulkWorkers continue the parked responses that have more to write than fits into one turn.
	bulkWorkers workers
	// longBodies limits how many requests longer than readBufferSize are served at once. Each element
	// is the place of one such request. A paused upload has no place: see readBody.
	longBodies chan struct{}
	// parkAfter is the constant of that name, except in tests.
	parkAfter time.Duration

	stopping     atomic.Bool // Shutdown has begun: connections close instead of waiting for a request
	forceClosing atomic.Bool // its context has ended: connections with a parked response close as well
	mu           sync.Mutex
	listeners    []net.Listener
	conns        map[*conn]struct{}
	life         context.Context // ends when Shutdown returns
	endLife      context.CancelFunc
	noConns      chan struct{} // closed when Shutdown has begun and the last connection is gone
	// wg counts the server's goroutines and its connections. The connections count because any
	// goroutine may call wake, which owns the connection for a moment.
	wg sync.WaitGroup
}

// New returns a Server. The caller has to call Shutdown once, even if the Server never served.
func New(h http.Handler, o Options) *Server {
	o.Logger = cmp.Or(o.Logger, zap.NewNop())
	s := &Server{
		handler: h, options: o, parkAfter: parkAfter,
		netHTTP: NewInbox(),
		conns:   map[*conn]struct{}{}, noConns: make(chan struct{}),
	}
	s.life, s.endLife = context.WithCancel(context.Background())
	s.instant, _ = h.(httpconn.InstantHandler)
	s.longBodies = make(chan struct{}, min(host.ProcessMemoryLimit().Bodies()/(8*maxBody), math.MaxInt32)) // with copies and answer
	if s.options.Held == nil {
		s.options.Held = func() {}
	}
	s.parkedWorkers = workers{server: s}
	s.bulkWorkers = workers{server: s}
	s.heldWorkers = workers{server: s, backlog: heldPerWorker}
	var err error
	s.poller, err = newPoller()
	if err == nil {
		for range pollerGoroutines() {
			s.wg.Go(func() { s.poller.run(s.options.Held) })
		}
		s.wg.Go(s.closeIdleConns)
	} else if !errors.Is(err, errors.ErrUnsupported) {
		o.Logger.Warn("epoll unavailable: net/http serves all requests, which takes more memory and time", zap.Error(err))
	}
	return s
}

// Others returns the listener of the connections that are handed over to net/http. An http.Server
// has to serve it.
func (s *Server) Others() net.Listener { return s.netHTTP }

// Serve accepts connections until l fails, or until Shutdown closes it; then the error is
// http.ErrServerClosed.
func (s *Server) Serve(l net.Listener) error {
	if !s.addListener(l) {
		l.Close()
		return http.ErrServerClosed
	}
	var pause time.Duration
	for {
		c, err := l.Accept()
		if err != nil {
			if s.stopping.Load() {
				return http.ErrServerClosed
			}
			// There is no descriptor left, or the client has gone already.
			//lint:ignore SA1019 nothing replaces it
			if system, ok := errors.AsType[net.Error](err); ok && system.Temporary() {
				pause = min(max(2*pause, 5*time.Millisecond), time.Second)
				time.Sleep(pause)
				continue
			}
			return err
		}
		pause = 0
		s.accept(c)
	}
}

// addListener remembers a listener for Shutdown to close. It returns false if Shutdown has begun.
func (s *Server) addListener(l net.Listener) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.listeners = append(s.listeners, l)
	return !s.stopping.Load()
}

// accept serves a connection, or hands it over to net/http at once.
func (s *Server) accept(c net.Conn) {
	ours, ok := c.(Conn)
	if !ok || ours.Refused() {
		s.netHTTP.HandOver(c)
		return
	}
	tcp, ok := ours.NetConn().(fdConn)
	if !ok {
		s.netHTTP.HandOver(c)
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.stopping.Load() {
		c.Close()
		return
	}
	n := newConn(s, ours, socket.Direct(tcp).(fdConn))
	if revocable, ok := c.(Revocable); ok {
		revocable.OnClose(n.onClosed)
	}
	s.conns[n] = struct{}{}
	s.wg.Add(1)
	s.wg.Go(n.serve)
}

// admitLongBody takes a place in longBodies. It returns false if none became free within BodyTimeout.
func (s *Server) admitLongBody() bool {
	select {
	case s.longBodies <- struct{}{}: // the usual case needs no timer
		return true
	default:
	}
	select {
	case s.longBodies <- struct{}{}:
		return true
	case <-time.After(s.options.BodyTimeout):
		return false
	}
}

// forget removes a connection that has been closed or handed over. Its last owner calls it.
func (s *Server) forget(c *conn) {
	defer s.wg.Done()
	s.mu.Lock()
	defer s.mu.Unlock()
	delete(s.conns, c)
	s.signalNoConns()
}

// signalNoConns lets Shutdown go on if there is no connection left. The caller holds the mutex.
func (s *Server) signalNoConns() {
	if s.stopping.Load() && len(s.conns) == 0 && !wait.Closed(s.noConns) {
		close(s.noConns)
	}
}

// Shutdown closes the listeners and the connections that wait for a request. It waits until all
// others have got their responses, or until ctx ends; then it closes those too. Handlers may still
// run afterwards: Wait waits for them.
func (s *Server) Shutdown(ctx context.Context) {
	s.mu.Lock()
	s.stopping.Store(true)
	for _, l := range s.listeners {
		l.Close()
	}
	s.signalNoConns()
	s.mu.Unlock()
	for _, c := range s.openConns() {
		c.closeIfIdle()
	}
	if !wait.For(ctx, s.noConns) {
		s.forceClosing.Store(true)
		for _, c := range s.openConns() {
			c.forceClose()
		}
	}
	if s.poller != nil {
		s.poller.close()
	}
	s.endLife()
}

// closeIdleConns closes parked connections that have been idle for IdleTimeout. It looks four times
// in that time.
func (s *Server) closeIdleConns() {
	for now := range wait.Ticks(s.life, s.options.IdleTimeout/4) {
		for _, c := range s.openConns() {
			c.closeIfIdleSince(now.Add(-s.options.IdleTimeout))
		}
	}
}

// Wait waits until all connections are closed and their goroutines have ended, after Shutdown.
func (s *Server) Wait() { s.wg.Wait() }

func (s *Server) openConns() []*conn {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.AppendSeq(make([]*conn, 0, len(s.conns)), maps.Keys(s.conns))
}

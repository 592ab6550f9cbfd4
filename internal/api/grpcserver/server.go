package grpcserver

import (
	"context"
	"errors"
	"math"
	"net"
	"runtime"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/encoding"
	"google.golang.org/grpc/keepalive"
	"google.golang.org/grpc/peer"
	"google.golang.org/grpc/test/bufconn"

	"pando/internal/security/budget"
)

// Options configure a Server. All but Oversized are required.
type Options struct {
	Budget       *budget.Budget
	Streams      int // bounds the calls on one connection of Serve
	MessageBytes int // bounds a client's message
	// Codec decodes requests, and encodes the answers that package proto refuses.
	Codec encoding.CodecV2
	// Overhead returns how many bytes more than its encoding a request will take once it is decoded.
	Overhead func(request any, encoded []byte) int64
	// Sent and Received are called with the size of each message.
	Sent, Received func(bytes int)
	// Oversized is told of a message beyond MessageBytes, which gRPC refuses before any interceptor.
	Oversized func(remote string, bytes int64)
}

const (
	// streamWindow bounds what a client can send on a stream beyond the message that is being read.
	// It is not charged, so gRPC must not widen it. connWindow has no bearing on memory.
	streamWindow = 64 << 10
	connWindow   = 16 << 20
	// maxMetadata bounds the headers of a call on a connection of Serve.
	maxMetadata = 64 << 10
	// workers is how many goroutines run one call after the other. Further calls get a goroutine
	// each, whose stack has to grow first: that is a tenth of what a write costs.
	workers = 64
)

// Server is a gRPC server. Services are registered before Start.
type Server struct {
	options Options
	// Limits, the policy for pings and the way to stop are properties of a grpc.Server. outer and
	// lenient have the connections of Serve. inner has the inner connection, which carries the calls
	// of many clients, and the calls through net/http, which a graceful stop would cut.
	outer, lenient, inner *grpc.Server
	conns                 sync.Map // its keys are the open *conn
	pipe                  *bufconn.Listener
	inside                *grpc.ClientConn
	relays                sync.Map // *Relay by ID
	lastRelay             atomic.Uint64
	turns                 chan struct{}   // holds a token for each call that has its turn; see Call.Pace
	life                  context.Context // ends when Stop begins
	cancel                context.CancelFunc
	wg                    sync.WaitGroup
}

// New returns a server with further options, such as chains of interceptors.
func New(o Options, more ...grpc.ServerOption) *Server {
	if o.Oversized == nil {
		o.Oversized = func(string, int64) {}
	}
	s := &Server{options: o, pipe: bufconn.Listen(streamWindow)}
	s.turns = make(chan struct{}, max(1, runtime.GOMAXPROCS(0)/2))
	s.life, s.cancel = context.WithCancel(context.Background())
	all := append([]grpc.ServerOption{
		grpc.MaxRecvMsgSize(o.MessageBytes), grpc.MaxSendMsgSize(math.MaxInt32),
		grpc.StaticStreamWindowSize(streamWindow), grpc.StaticConnWindowSize(connWindow),
		grpc.WaitForHandlers(true), grpc.ForceServerCodecV2(codec{}), grpc.StreamInterceptor(s.streaming),
		grpc.NumStreamWorkers(workers), grpc.WriteBufferSize(writeBuffer),
		//lint:ignore SA1019 its successor is global, and would have answers compressed uncharged
		grpc.RPCDecompressor(stillPacked{}),
	}, more...)
	s.inner = grpc.NewServer(all...)
	all = append(all, grpc.InTapHandle(chargeStream), grpc.Creds(handshaken{insecure.NewCredentials()}),
		grpc.MaxConcurrentStreams(uint32(o.Streams)), grpc.MaxHeaderListSize(maxMetadata))
	s.outer = grpc.NewServer(all...)
	anyPings := keepalive.EnforcementPolicy{MinTime: time.Nanosecond, PermitWithoutStream: true}
	s.lenient = grpc.NewServer(append(all, grpc.KeepaliveEnforcementPolicy(anyPings))...)
	dial := func(ctx context.Context, _ string) (net.Conn, error) { return s.pipe.DialContext(ctx) }
	var err error
	s.inside, err = grpc.NewClient("passthrough:///inside",
		grpc.WithContextDialer(dial), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(streamWindow), grpc.WithStaticConnWindowSize(connWindow),
		grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		grpc.WithUnaryInterceptor(relayUnary), grpc.WithStreamInterceptor(relayStream),
	)
	if err != nil {
		panic(err) // the target above is malformed
	}
	return s
}

// Inside is a connection to the server from within the process. It is idle until it is used.
func (s *Server) Inside() *grpc.ClientConn { return s.inside }

// InsideNetwork is the network of the inner client's address, and of no other.
const InsideNetwork = "bufconn"

// Start begins to answer on the inner connection.
func (s *Server) Start() {
	s.wg.Go(func() { _ = s.inner.Serve(s.pipe) }) // until Stop
}

// AnyPings is a listener whose clients may ping as often as they like.
type AnyPings struct{ net.Listener }

// Serve answers on the connections of a listener until Stop, which may also come first. Those
// with TLS implement Secure.
func (s *Server) Serve(l net.Listener) error {
	server := s.outer
	if _, ok := l.(AnyPings); ok {
		server = s.lenient
	}
	if err := server.Serve(listener{l, s}); !errors.Is(err, grpc.ErrServerStopped) {
		return err
	}
	return nil
}

// GetServiceInfo returns the registered services.
func (s *Server) GetServiceInfo() map[string]grpc.ServiceInfo { return s.outer.GetServiceInfo() }

// RegisterService implements grpc.ServiceRegistrar. It wraps the unary handlers, because their
// interceptors run too late to see a request before it is decoded.
func (s *Server) RegisterService(service *grpc.ServiceDesc, impl any) {
	metered := *service
	metered.Methods = slices.Clone(service.Methods)
	for i, m := range metered.Methods {
		metered.Methods[i].Handler = s.unary(m.Handler)
	}
	s.outer.RegisterService(&metered, impl)
	s.lenient.RegisterService(&metered, impl)
	s.inner.RegisterService(&metered, impl)
}

func (s *Server) unary(handle grpc.MethodHandler) grpc.MethodHandler {
	return func(impl any, ctx context.Context, read func(any) error, with grpc.UnaryServerInterceptor) (any, error) {
		c := s.newCall(ctx)
		defer c.end()
		answer, err := handle(impl, c, func(m any) error { return c.receive(m, read) }, with)
		if err != nil {
			return nil, err
		}
		return c, c.encode(answer, c.reserveOutcome)
	}
}

// streaming has to be the first interceptor: one before it would see a *Call for each message.
func (s *Server) streaming(impl any, from grpc.ServerStream, _ *grpc.StreamServerInfo, next grpc.StreamHandler) error {
	c := s.newCall(from.Context())
	defer c.end()
	body, _ := c.Value(bodyKey{}).(*body)
	return next(impl, &stream{from, c, body})
}

// newCall finds out who pays for a call.
func (s *Server) newCall(ctx context.Context) *Call {
	c := &Call{Context: ctx, options: &s.options, copies: rpcCopies, turns: s.turns}
	c.answers = &c.own
	client, _ := peer.FromContext(ctx) // gRPC always names it
	c.remote = client.Addr
	if plain, ok := client.LocalAddr.(connAddr); ok {
		c.own.Account, c.address = plain.conn.account, plain.conn.remote
	} else if c.relay = s.relayOf(ctx, client); c.relay != nil {
		c.answers, c.copies = &c.relay.hold, jsonCopies
	} else {
		c.own.Account = s.options.Budget.Account(ctx)
	}
	c.request.Account = c.answers.Account
	return c
}

// stream charges the messages of a grpc.ServerStream.
type stream struct {
	grpc.ServerStream
	call *Call
	body *body // nil unless the call came through net/http
}

// Context implements grpc.ServerStream.
func (s *stream) Context() context.Context { return s.call }

// RecvMsg implements grpc.ServerStream.
func (s *stream) RecvMsg(m any) error {
	err := s.call.receive(m, s.ServerStream.RecvMsg)
	if err == nil && s.body != nil {
		s.body.allowNext()
	}
	return err
}

// SendMsg implements grpc.ServerStream. It waits for memory, as it waits for a slow client.
func (s *stream) SendMsg(m any) error {
	c := s.call
	err := c.encode(m, func(n int64) error { return c.Retry(func() bool { return c.TryReserve(n) }) })
	if err != nil {
		return err
	}
	defer c.sent()
	return s.ServerStream.SendMsg(c)
}

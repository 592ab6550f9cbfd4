package v3

import (
	"context"
	"crypto/rand"
	"net"
	"net/http"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"pando/internal/api/grpcserver"
	"pando/internal/logging"
	"pando/internal/member/leaderless"
	"pando/internal/v3db"
)

// service is what a gRPC service works with.
type service struct {
	*core
	callers    *callers
	authorizer *authorizer
	proposer   *proposer
}

// Server answers clients. It builds the services and owns their goroutines. It is the KV service
// itself.
type Server struct {
	service
	observer *observer
	primary  *primary
	rpc      *grpcserver.Server
	client   *clientv3.Client   // on the inner connection
	cancel   context.CancelFunc // ends life
	stopping sync.Once
	sockets  *openSockets

	pb.UnimplementedKVServer
}

// NewServer begins to serve a Database.
func NewServer(m Member, d *v3db.Database, o Options) *Server {
	life, cancel := context.WithCancel(context.WithValue(context.Background(), ownKey{}, true))
	c := &core{member: m, db: d, reader: v3db.NewReader(d), options: o, log: o.Logger, life: life}
	c.recheckDue.Store(new(make(chan struct{})))
	who, leaders := &callers{core: c, secret: rand.Text()}, leaderless.New(m.WatchLeader, o.Leaderless)
	writes := &proposer{c, who, v3db.NewPreflight(d, m)}
	s := &Server{
		service:  service{c, who, &authorizer{c, who, leaders}, writes},
		observer: &observer{c, who, map[string]method{}, logging.NewSlowLog(o.Slow, o.Logger)},
		primary:  &primary{core: c, proposer: writes, lapses: newLapses()},
		cancel:   cancel,
		sockets:  newOpenSockets(),
	}
	renewer, defragmenter := newRenewer(c, s.primary), v3db.NewDefragmenter(life, d)

	meter := o.meter()
	meter.Oversized = who.logOversized
	s.rpc = grpcserver.New(meter, append(o.grpc(), s.interceptors()...)...)
	pb.RegisterKVServer(s.rpc, s)
	pb.RegisterWatchServer(s.rpc, &watchServer{service: s.service})
	pb.RegisterLeaseServer(s.rpc, &leaseServer{service: s.service, renewer: renewer})
	pb.RegisterMaintenanceServer(s.rpc, &maintenanceServer{service: s.service, defragmenter: defragmenter})
	pb.RegisterClusterServer(s.rpc, &clusterServer{core: c})
	pb.RegisterAuthServer(s.rpc, &authServer{service: s.service})
	grpc_health_v1.RegisterHealthServer(s.rpc, &healthServer{core: c, rpc: s.rpc})
	s.client = clientInside(s.rpc.Inside())
	v3lockpb.RegisterLockServer(s.rpc, v3lock.NewLockServer(s.client))
	v3electionpb.RegisterElectionServer(s.rpc, v3election.NewElectionServer(s.client))
	s.observer.observeMethods(s.rpc.GetServiceInfo())

	s.wg.Go(func() { leaders.Run(life) })
	s.rpc.Start()
	s.wg.Go(s.primary.endLeases)
	s.wg.Go(renewer.renewLeases)
	s.wg.Go(s.compactAlone)
	s.wg.Go(s.compactForRoom)
	s.wg.Go(defragmenter.Run)
	return s
}

// interceptors are the chains around every call. Without a Tracer they have nothing for traces.
func (s *Server) interceptors() []grpc.ServerOption {
	streams := []grpc.StreamServerInterceptor{s.observer.observeStream}
	if s.options.Tracer != nil {
		streams = append(streams, s.observer.traceStream)
	}
	return []grpc.ServerOption{
		grpc.UnaryInterceptor(s.interceptUnary),
		grpc.ChainStreamInterceptor(append(streams, s.stopStream, outcomeStream, s.quarantineStream, s.authorizer.authorizeStream, s.standbyStream)...),
	}
}

// interceptUnary is the chain for unary calls, innermost first. gRPC's own would allocate each link
// for each call.
func (s *Server) interceptUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (any, error) {
	standby := func(ctx context.Context, r any) (any, error) {
		if err := s.refuseAtStandby(ctx, info.FullMethod, r); err != nil {
			return nil, err
		}
		return method(ctx, r)
	}
	authorize := func(ctx context.Context, r any) (any, error) {
		return s.authorizer.authorizeUnary(ctx, r, info, standby)
	}
	quarantine := func(ctx context.Context, r any) (any, error) {
		answer, err := s.quarantineUnary(ctx, r, info, authorize)
		return answer, s.unlessStopped(info.FullMethod, fromMember(err))
	}
	if s.options.Tracer == nil {
		return s.observer.observeUnary(ctx, request, info, quarantine)
	}
	trace := func(ctx context.Context, r any) (any, error) { return s.observer.traceUnary(ctx, r, info, quarantine) }
	return s.observer.observeUnary(ctx, request, info, trace)
}

// Serve answers on the connections of a listener until Close.
func (s *Server) Serve(l net.Listener) error { return s.rpc.Serve(l) }

// ServeHTTP answers one request that package net/http has read. It implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.rpc.ServeHTTP(w, r) }

// renewalTimeout is how long a lock waits for the first answer about its lease.
const renewalTimeout = 5 * time.Second

// clientInside is etcd's client on the inner connection, with what locks and elections need of it.
func clientInside(conn *grpc.ClientConn) *clientv3.Client {
	c := clientv3.NewCtxClient(context.Background())
	c.KV = clientv3.NewKVFromKVClient(pb.NewKVClient(conn), c)
	c.Lease = clientv3.NewLeaseFromLeaseClient(pb.NewLeaseClient(conn), c, renewalTimeout)
	c.Watcher = clientv3.NewWatchFromWatchClient(pb.NewWatchClient(conn), c)
	return c
}

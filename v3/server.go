package v3

import (
	"context"
	"crypto/rand"
	"errors"
	"net"
	"net/http"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3election/v3electionpb"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock"
	"go.etcd.io/etcd/server/v3/etcdserver/api/v3lock/v3lockpb"
	"go.etcd.io/etcd/server/v3/etcdserver/apply"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/health/grpc_health_v1"

	"pando/internal/guard/access"
	"pando/internal/guard/budget"
	"pando/internal/guard/rpcmeter"
	"pando/internal/v3db"
	"pando/slowlog"
)

// Member is what the services need of the member that they run in. Any goroutine may call its methods, none of which takes longer
// than the member's request timeout. Errors are shown to clients; those that are a gRPC status as they are.
type Member interface {
	// OpenV3 returns when the database is open. It puts the opening entry into the log if there is none.
	OpenV3(ctx context.Context) error
	// ProposeV3 puts an entry into the log and returns what Database.Apply returned for it. id is one of NextID, and in data.
	ProposeV3(ctx context.Context, id uint64, data []byte) (result any, took Timing, err error)
	NextID() uint64
	// ProposeV3InTerm is ProposeV3 for what only the leader of that term may say: otherwise it comes to nothing.
	ProposeV3InTerm(ctx context.Context, term, id uint64, data []byte) (any, error)
	// LeaderV3 returns the member that leads, 0 if none does. changed is closed when that changes.
	LeaderV3() (leader uint64, changed <-chan struct{})
	// AskV3 has Server.Answer called on another member, and returns what that has returned. It takes no longer than an election.
	AskV3(ctx context.Context, member uint64, question []byte) (status int, answer []byte, err error)
	// AwaitV3 waits for that, too, but no longer than a request may take. It refuses reads where keys are missing that etcd 3 had.
	AwaitV3(ctx context.Context) error
	// ReadyV3 is closed when the log has been replayed.
	ReadyV3() <-chan struct{}
	// BarrierV3 returns when everything that was acknowledged before the call has been applied here.
	BarrierV3(ctx context.Context) error
	// Healthy reports whether the member has a leader and can write.
	Healthy() bool
	// StatusV3 says who and where the member is.
	StatusV3() Status
	Membership
}

// Status is what the member knows of itself.
type Status struct {
	ClusterID, MemberID, Leader uint64 // Leader is 0 if none is known
	Term, Applied               uint64
}

// Server answers clients. It owns the goroutines that renew and end leases.
type Server struct {
	member       Member
	db           *Database
	options      Options
	log          *zap.Logger
	rpc          *rpcmeter.Server
	secret       string          // by which its inner client is known
	life         context.Context // of what the member does by itself; ends when Close begins
	cancel       context.CancelFunc
	primary      atomic.Uint64                   // the term in which this member counts the time of leases, or 0
	led          atomic.Pointer[context.Context] // ends when there is no leader; see whileLed
	reader       *v3db.Reader
	preflight    v3db.Preflight
	defragmenter *v3db.Defragmenter
	client       *clientv3.Client // on the inner connection
	methods      map[string]method
	slow         *slowlog.Log
	wg           sync.WaitGroup

	checkpoints atomic.Pointer[checkpoints] // of the last term in which this member led

	renewals  chan *renewal // for renewLeases; never closed
	questions chan struct{} // holds one for each askAboutOne under way
	reprieve  time.Time     // no renewal times out before it; owned by renewLeases

	pb.UnimplementedKVServer
}

// NewServer begins to serve a Database.
func NewServer(m Member, d *Database, o Options) *Server {
	o.QuotaBytes, o.Store = d.Options().QuotaBytes, d.Options().Store
	if o.Guard == nil {
		o.Guard = access.New(access.Options{V3: d.Users()})
	}
	if o.Budget == nil {
		o.Budget = budget.New(budget.Options{Data: d.Size, Logger: o.Logger})
	}
	s := &Server{member: m, db: d, options: o, log: o.Logger, secret: rand.Text(), slow: slowlog.New(o.Slow, o.Logger)}
	s.renewals, s.questions = make(chan *renewal, maxRenewals), make(chan struct{}, maxQuestions)
	s.life, s.cancel = context.WithCancel(context.WithValue(context.Background(), ownKey{}, true))
	s.reader, s.preflight, s.defragmenter = v3db.NewReader(d), v3db.NewPreflight(d, m), v3db.NewDefragmenter(s.life, d)
	s.rpc = rpcmeter.New(o.meter(), append(o.grpc(), s.interceptors()...)...)
	pb.RegisterKVServer(s.rpc, s)
	pb.RegisterWatchServer(s.rpc, &watchServer{s: s})
	pb.RegisterLeaseServer(s.rpc, &leaseServer{s: s})
	pb.RegisterMaintenanceServer(s.rpc, &maintenanceServer{s: s})
	pb.RegisterClusterServer(s.rpc, &clusterServer{s: s})
	pb.RegisterAuthServer(s.rpc, &authServer{s: s})
	grpc_health_v1.RegisterHealthServer(s.rpc, &healthServer{s: s})
	s.client = clientInside(s.rpc.Inside())
	v3lockpb.RegisterLockServer(s.rpc, v3lock.NewLockServer(s.client))
	v3electionpb.RegisterElectionServer(s.rpc, v3election.NewElectionServer(s.client))
	s.observeMethods()
	led := context.Background() // until followLeaders has looked
	s.led.Store(&led)
	s.wg.Go(s.followLeaders)
	s.rpc.Start()
	s.wg.Go(s.endLeases)
	s.wg.Go(s.renewLeases)
	s.wg.Go(s.compactAlone)
	s.wg.Go(s.defragmenter.Run)
	return s
}

// interceptors are the chains around every call. Without a Tracer they have nothing for traces.
func (s *Server) interceptors() []grpc.ServerOption {
	streams := []grpc.StreamServerInterceptor{s.observeStream}
	if s.options.Tracer != nil {
		streams = append(streams, s.traceStream)
	}
	return []grpc.ServerOption{
		grpc.UnaryInterceptor(s.interceptUnary),
		grpc.ChainStreamInterceptor(append(streams, outcomeStream, s.quarantineStream, s.authorizeStream, s.standbyStream)...),
	}
}

// interceptUnary is the chain for unary calls, innermost first. gRPC's own would allocate each link
// for each call.
func (s *Server) interceptUnary(ctx context.Context, request any, info *grpc.UnaryServerInfo, method grpc.UnaryHandler) (any, error) {
	standby := func(ctx context.Context, r any) (any, error) { return s.standbyUnary(ctx, r, info, method) }
	authorize := func(ctx context.Context, r any) (any, error) { return s.authorizeUnary(ctx, r, info, standby) }
	quarantine := func(ctx context.Context, r any) (any, error) {
		answer, err := s.quarantineUnary(ctx, r, info, authorize)
		return answer, fromMember(err)
	}
	if s.options.Tracer == nil {
		return s.observeUnary(ctx, request, info, quarantine)
	}
	trace := func(ctx context.Context, r any) (any, error) { return s.traceUnary(ctx, r, info, quarantine) }
	return s.observeUnary(ctx, request, info, trace)
}

// Serve answers on the connections of a listener until Close.
func (s *Server) Serve(l net.Listener) error { return s.rpc.Serve(l) }

// ServeHTTP answers one request that package net/http has read. It implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) { s.rpc.ServeHTTP(w, r) }

// Close ends all requests and waits for them.
func (s *Server) Close() {
	s.cancel()
	_ = s.client.Close() // which waits for its goroutines
	s.rpc.Stop()
	s.wg.Wait()
}

// header is that of an answer as of a revision; 0 is the latest.
func (s *Server) header(revision int64) *pb.ResponseHeader {
	if revision == 0 {
		revision = s.db.KV().Rev()
	}
	st := s.member.StatusV3()
	return &pb.ResponseHeader{ClusterId: st.ClusterID, MemberId: st.MemberID, RaftTerm: st.Term, Revision: revision}
}

// read waits until a read shows what it has to.
func (s *Server) read(ctx context.Context, serializable bool) error {
	if err := s.member.AwaitV3(ctx); err != nil || serializable {
		s.db.AwaitShown()
		return err
	}
	return s.member.BarrierV3(ctx)
}

// write takes a request through the log.
func (s *Server) write(ctx context.Context, r *pb.InternalRaftRequest) (*apply.Result, error) {
	if !s.preflight.RoomToOpen() {
		return nil, rpctypes.ErrGRPCNoSpace
	}
	if err := s.member.OpenV3(ctx); err != nil {
		return nil, err
	}
	data, err := s.entry(ctx, r)
	if err != nil {
		return nil, err
	}
	var memory v3db.Memory
	if v3db.HasRanges(r.Txn) {
		hold := s.newHold(ctx) // until the call takes the answer over
		defer hold.Close()
		memory = hold
	}
	proposal, err := s.preflight.Begin(ctx, r, memory)
	if err != nil {
		return nil, err
	}
	done, took, err := s.member.ProposeV3(ctx, r.Header.ID, data)
	proposal.End()
	if t, ok := ctx.Value(timingKey{}).(*Timing); ok {
		*t = took
	}
	result, err := resultOf(done, err)
	if errors.Is(err, v3db.ErrShareBusy) && s.db.AwaitShare(ctx) {
		return s.write(ctx, r)
	}
	return result, err
}

// writeInTerm is write for what only the leader of that term may say.
func (s *Server) writeInTerm(ctx context.Context, term uint64, r *pb.InternalRaftRequest) error {
	proposal, err := s.preflight.Begin(ctx, r, nil)
	if err != nil {
		return err
	}
	defer proposal.End()
	data, err := s.entry(ctx, r)
	if err != nil {
		return err
	}
	_, err = resultOf(s.member.ProposeV3InTerm(ctx, term, r.Header.ID, data))
	return err
}

// entry is a request as it stands in the log.
func (s *Server) entry(ctx context.Context, r *pb.InternalRaftRequest) ([]byte, error) {
	if err := quarantined(s.serving()); err != nil && r.Authenticate == nil {
		return nil, err // a quarantined member neither ends leases nor compacts
	}
	r.Header = &pb.RequestHeader{ID: s.member.NextID()}
	if err := s.identify(ctx, r); err != nil {
		return nil, err
	}
	if s.options.Audit != nil {
		s.options.Audit.Expect(r.Header.ID, s.callAs(ctx, r.Header.Username))
	}
	if err := s.alikeInEtcd3(ctx, r); err != nil {
		return nil, err
	}
	data, err := s.preflight.Encode(r)
	if len(data) > s.options.RequestBytes {
		return nil, rpctypes.ErrGRPCRequestTooLarge
	}
	return data, err
}

func resultOf(done any, err error) (*apply.Result, error) {
	if err != nil {
		return nil, err
	}
	result, ok := done.(*apply.Result)
	if !ok {
		return nil, errors.New("the entry was not carried out here")
	}
	return result, result.Err
}

// newHold returns a hold for what another goroutine reads for the call of ctx.
func (s *Server) newHold(ctx context.Context) *budget.Hold {
	if call := rpcmeter.CallOf(ctx); call != nil {
		return &budget.Hold{Account: call.Account()}
	}
	return &budget.Hold{Account: s.options.Budget.Account(ctx)}
}

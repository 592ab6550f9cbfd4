package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/httpapi"
	"pando/internal/machine"
	"pando/raft"
	"pando/store"
	"pando/v3"
)

// v3Gate is the way to etcd's v3 API. It has a server only with --enable-v3.
type v3Gate struct {
	server *v3.Server
	conns  *rpcListener

	leader leaderWatch

	opening sync.Mutex // held by who opens the API
}

// v3ClusterVersion is what /0/version says once the log holds v3 requests: etcd 3.4 and 3.5 go on from it.
const v3ClusterVersion = "3.4.0"

// serveV3 begins to answer clients of the v3 API. It returns api with what HTTP clients have of it: JSON, and gRPC over TLS.
func (s *server) serveV3(api http.Handler) http.Handler {
	if !s.cfg.EnableV3 {
		return api
	}
	s.v3.server = v3.NewServer(s, s.machine.Database(), s.v3Options())
	s.v3.conns = newRPCListener()
	s.accept(s.v3.server.Serve, s.v3.conns)
	gateway := httpapi.WithCORS(s.cfg.CORS, ownPages(s.cfg.CORS, s.v3.server.Gateway()))
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if isRPC(r) {
			s.v3.server.ServeHTTP(w, r)
			return
		}
		if v3.InJSON(r.URL.Path) {
			gateway.ServeHTTP(w, r)
			return
		}
		api.ServeHTTP(w, r)
	})
}

// v3Version is the version of etcd whose v3 API is served, "" while none is: programs ask before they speak it.
func (s *server) v3Version() string {
	if !s.cfg.EnableV3 {
		return ""
	}
	if why, _ := s.whyClosed(); why != "" {
		return ""
	}
	return v3.Version
}

// whyClosed says why the v3 API cannot be opened, "" if it is open or can be. starting means that this may change by itself soon.
func (s *server) whyClosed() (why string, starting bool) {
	v := s.View()
	switch {
	case v.V3:
		return "", false
	case s.cfg.V3ByDefault && v.AuthEnabled(): // an upgrade opens nothing to people without a password
		return "the v2 API asks for passwords here, and the v3 API has no users yet. To open it, start the members with --enable-v3", false
	}
	return machine.NotCapable(v.Members())
}

// close ends the requests of clients.
func (g *v3Gate) close() {
	if g.server != nil {
		g.server.Close()
	}
}

// OpenV3 implements v3.Member, as the other methods do.
func (s *server) OpenV3(ctx context.Context) error {
	if err := s.AwaitV3(ctx); err != nil {
		return err
	}
	if s.machine.Database().IsOpen() {
		return nil
	}
	if err := s.awaitCapable(ctx); err != nil {
		return err
	}
	s.v3.opening.Lock()
	defer s.v3.opening.Unlock()
	if s.machine.Database().IsOpen() {
		return nil
	}
	result, err := s.Do(ctx, store.Command{Method: store.MethodPut, Path: "/0/version", Val: v3ClusterVersion, OpensV3: true})
	if err != nil {
		return v3Failure(err)
	}
	if result.Err != nil {
		return status.Error(codes.FailedPrecondition, result.Err.Cause)
	}
	s.log.Warn("this directory now holds keys of the v3 API: etcd 2.3 and earlier versions of pando do not start on it any more",
		zap.String("database", filepath.Join(s.cfg.SnapDir, "db")))
	return nil
}

// capablePause is the time between two looks at the members.
const capablePause = 50 * time.Millisecond

// awaitCapable returns nil when the v3 API can be opened: all members have published that they know it. Members that have not published
// anything yet are waited for: a new cluster gets its first write when some of them are still starting.
func (s *server) awaitCapable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	for {
		why, starting := s.whyClosed()
		if why == "" {
			return nil
		}
		if starting {
			select {
			case <-time.After(capablePause):
				continue
			case <-ctx.Done():
			case <-s.life.Done():
			}
		}
		return status.Error(codes.FailedPrecondition, "etcdserver: not capable: "+why)
	}
}

// AwaitV3 waits until keys may be served.
func (s *server) AwaitV3(ctx context.Context) error {
	if err := s.WaitReady(ctx); err != nil || s.machine.Database().IsOpen() {
		return v3Failure(err)
	}
	if file := s.foreignKeys(); file != "" {
		return status.Errorf(codes.FailedPrecondition, "etcdserver: not capable: %s has keys of etcd 3, which cannot be taken over yet. "+
			"To begin without them, move the file away", file)
	}
	return nil
}

// ProposeV3 puts an entry into the log.
func (s *server) ProposeV3(ctx context.Context, id uint64, data []byte) (any, v3.Timing, error) {
	began := time.Now()
	var t raft.Timing
	result, err := s.node.ProposeTimed(ctx, id, data, s.requestTimeout(), &t)
	s.countCommand(ctx, began, t, err)
	return result, v3.Timing(t), v3Failure(err)
}

// ProposeV3InTerm puts an entry into the log if this member leads in a term.
func (s *server) ProposeV3InTerm(ctx context.Context, term, id uint64, data []byte) (any, error) {
	result, err := s.node.ProposeInTerm(ctx, term, id, data, s.requestTimeout())
	return result, v3Failure(err)
}

// LeaderV3 returns who leads, and tells when that changes.
func (s *server) LeaderV3() (leader uint64, changed <-chan struct{}) { return s.v3.leader.now() }

// v3Path is where members ask one another about the v3 API. It is Pando's own and only on the peer port.
const v3Path = "/pando/v3"

// AskV3 asks another member.
func (s *server) AskV3(ctx context.Context, member uint64, question []byte) (status int, answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Election)
	defer cancel()
	return s.transport.Ask(ctx, member, v3Path, question)
}

// answerV3 answers AskV3. A member that serves no v3 API can tell nothing about leases, also while it leads.
func (s *server) answerV3(ctx context.Context, question []byte) (status int, answer []byte) {
	if s.v3.server == nil {
		return http.StatusMisdirectedRequest, nil
	}
	return s.v3.server.Answer(ctx, question)
}

// NextID is an ID for the next entry.
func (s *server) NextID() uint64 { return s.node.NextID() }

// ReadyV3 is closed when keys may be served.
func (s *server) ReadyV3() <-chan struct{} { return s.open }

// BarrierV3 waits until a read is linearizable.
func (s *server) BarrierV3(ctx context.Context) error { return v3Failure(s.ReadBarrier(ctx)) }

// StatusV3 says who and where the member is.
func (s *server) StatusV3() v3.Status {
	st := s.node.Status()
	return v3.Status{ClusterID: st.ClusterID, MemberID: st.MemberID, Leader: st.Leader, Term: st.Term, Applied: st.Applied}
}

// v3Failure turns an error of the engine, or what the v2 API makes of it, into the one that clients of v3 know.
func v3Failure(err error) error {
	var failure *httpapi.Failure
	switch {
	case err == nil:
		return nil
	case errors.Is(err, raft.ErrStopped), errors.Is(err, httpapi.ErrStopped):
		return rpctypes.ErrGRPCStopped
	case errors.Is(err, raft.ErrTooManyRequests):
		return rpctypes.ErrGRPCRequestTooManyRequests
	case errors.Is(err, raft.ErrTooLarge):
		return rpctypes.ErrGRPCRequestTooLarge
	case errors.Is(err, raft.ErrDiskFull):
		return status.Error(codes.ResourceExhausted, fmt.Sprintf("etcdserver: %v: writes are refused, reads go on", err))
	case errors.As(err, &failure):
		return status.Error(codes.Unavailable, failure.Cause)
	}
	return err
}

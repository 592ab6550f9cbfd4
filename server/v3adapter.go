package server

import (
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strings"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"

	"pando/httpapi"
	"pando/internal/guard/access"
	"pando/internal/host/datadir"
	"pando/internal/member/machine"
	"pando/raft"
	"pando/store"
	v3 "pando/v3"
)

// v3Adapter is the server as package v3 sees it. It implements v3.Member; v3members.go has the
// methods about the membership.
type v3Adapter struct{ *server }

// OpenV3 implements v3.Member, as the other methods do.
func (s v3Adapter) OpenV3(ctx context.Context) error {
	if err := s.AwaitV3(ctx); err != nil {
		return err
	}
	if s.openEverywhere() {
		return nil
	}
	if err := s.awaitCapable(ctx); err != nil {
		return err
	}
	s.v3.opening.Lock()
	defer s.v3.opening.Unlock()
	if s.openEverywhere() {
		return nil
	}
	capable := access.Require(ctx, func() error { return s.awaitCapable(ctx) })
	result, err := s.Do(capable, store.Command{Method: store.MethodPut, Path: "/0/version", Val: v3ClusterVersion, OpensV3: true})
	if err != nil {
		return v3Failure(err)
	}
	if result.Err != nil {
		if s.openEverywhere() { // another member was faster
			return nil
		}
		return status.Error(codes.FailedPrecondition, result.Err.Cause)
	}
	s.log.Warn("this directory now holds keys of the v3 API: etcd 2.3 and earlier versions of pando do not start on it any more",
		zap.String("database", filepath.Join(s.cfg.SnapDir, datadir.Database)))
	return nil
}

// openEverywhere reports whether all members have a database for the next entry; see clusterHasV3.
// Where the version is in doubt the opening entry is sent again, unless it would be refused.
func (s *server) openEverywhere() bool {
	v := s.View()
	if !strings.HasPrefix(v.ClusterVersion(), "2.") {
		return s.machine.Database().IsOpen()
	}
	why, _ := machine.NotCapable(v.Members())
	return why != "" && s.v3InUse(v)
}

// capablePause is the time between two looks at the members.
const capablePause = 50 * time.Millisecond

// awaitCapable returns nil when the v3 API can be opened: all members are recorded as knowing it. Members that are
// starting are waited for, and those that are absent get a placeholder.
func (s v3Adapter) awaitCapable(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	for caughtUp := false; ; {
		why, starting := s.whyClosed()
		if why == "" {
			return nil
		}
		if !starting && !caughtUp { // the last etcd may have left a moment ago
			s.catchUp(ctx)
			caughtUp = true
			continue
		}
		if starting {
			s.reserveAbsent(ctx)
			if why, _ := s.whyClosed(); why == "" {
				return nil
			}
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
func (s v3Adapter) AwaitV3(ctx context.Context) error {
	if err := s.awaitOpen(ctx); err != nil || s.machine.Database().IsOpen() {
		return v3Failure(err)
	}
	if file := s.foreignKeys(); file != "" {
		return status.Errorf(codes.FailedPrecondition, "etcdserver: not capable: %s has keys of etcd 3, which were left behind when this directory was taken over. "+
			"To begin without them, move the file away", file)
	}
	if err := s.mayServeEmptyV3(ctx); err != nil {
		return status.Error(codes.Unavailable, "etcdserver: "+err.Error())
	}
	return nil
}

// ProposeV3 puts an entry into the log.
func (s v3Adapter) ProposeV3(ctx context.Context, id uint64, data []byte) (any, v3.Timing, error) {
	var t raft.Timing
	result, err := s.proposeAdmitted(ctx, 0, id, data, &t)
	return result, v3.Timing(t), v3Failure(err)
}

// ProposeV3InTerm puts an entry into the log if this member leads in a term.
func (s v3Adapter) ProposeV3InTerm(ctx context.Context, term, id uint64, data []byte) (any, error) {
	result, err := s.node.ProposeInTerm(ctx, term, id, data, s.requestTimeout())
	return result, v3Failure(err)
}

// LeaderV3 returns who leads, and tells when that changes.
func (s v3Adapter) LeaderV3() (leader uint64, changed <-chan struct{}) { return s.v3.leader.now() }

// AskV3 asks another member.
func (s v3Adapter) AskV3(ctx context.Context, member uint64, question []byte) (status int, answer []byte, err error) {
	ctx, cancel := context.WithTimeout(ctx, s.cfg.Election)
	defer cancel()
	return s.transport.AskOften(ctx, member, v3Path, question)
}

// NextID is an ID for the next entry.
func (s v3Adapter) NextID() uint64 { return s.node.NextID() }

// ReadyV3 is closed when keys may be served.
func (s v3Adapter) ReadyV3() <-chan struct{} { return s.open }

// BarrierV3 waits until a read is linearizable.
func (s v3Adapter) BarrierV3(ctx context.Context) error { return v3Failure(s.ReadBarrier(ctx)) }

// StatusV3 says who and where the member is.
func (s v3Adapter) StatusV3() v3.Status {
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
		cause, _, _ := strings.Cut(failure.Cause, noQuorum) // etcd's clients know an error by its whole text
		return status.Error(codes.Unavailable, cause)
	}
	return err
}

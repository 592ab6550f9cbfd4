package server

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc/status"

	"pando/auth"
	"pando/httpapi"
	"pando/internal/history/traffic"
	"pando/internal/member/machine"
	"pando/share"
	"pando/store"
)

// prepareSharing opens the v3 API, which has to be there first.
func (s *server) prepareSharing(ctx context.Context) error {
	if !s.cfg.EnableV3 {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "the v3 API is switched off here, by --enable-v3=false"}
	}
	if s.beside.Version() != "" {
		const cause = "etcdserver: not capable: etcd 3 may be a member, and it knows no shares. See `pando migrate status`"
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: cause}
	}
	if err := (v3Adapter{s}).OpenV3(ctx); errors.Is(err, auth.ErrDenied) {
		return err
	} else if err != nil {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: status.Convert(err).Message()}
	}
	s.catchUp(ctx)
	// The next start of any member would end the share while one still counts as an etcd.
	if why, starting := machine.NotCapable(s.View().Members()); why != "" && !starting {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: "etcdserver: not capable: " + why}
	}
	return nil
}

// beginShare carries out a command of share.Begins: in steps if the directory is large and all
// members know how.
func (s *server) beginShare(ctx context.Context, c store.Command) (store.Result, error) {
	if err := s.ReadBarrier(ctx); err != nil { // the directory is measured here
		return store.Result{}, err
	}
	if s.View().Level() < store.LevelChecked || !s.machine.Database().Large(c.Path) {
		return s.doOnce(ctx, c)
	}
	result, err := s.doOnce(ctx, share.BeginsInSteps(c.Path, c.PrevValue))
	if err != nil || result.Err != nil {
		return result, err
	}
	if result, err = s.completeShare(c.Path, traffic.ClientOf(ctx)); err != nil {
		cause := fmt.Sprintf("%v. Sharing %s has begun, and goes on as soon as it can", err, c.Path)
		return result, &httpapi.Failure{Status: http.StatusInternalServerError, Cause: cause}
	}
	return result, nil
}

// completeShare proposes one step after the other until a directory is shared or refused.
func (s *server) completeShare(dir string, client *traffic.Client) (store.Result, error) {
	ctx := traffic.WithClient(s.life, client)
	for s.life.Err() == nil {
		result, err := s.doOnce(ctx, share.Steps(dir))
		if err != nil || result.Err != nil || slices.Contains(s.View().CompleteShares(), dir) {
			return result, err
		}
	}
	return store.Result{}, httpapi.ErrStopped
}

// resumeShares has the leader complete a pending share that makes no progress: the member that was
// asked for it has failed, or the cluster was restarted or restored.
func (s *server) resumeShares() {
	var before *store.PendingShare
	for s.pauseShares(time.Second) {
		p := s.View().Pending
		if p != nil && p == before && s.Leader() == s.MemberID() {
			if result, _ := s.completeShare(p.Dir, traffic.Nobody); result.Err != nil { // after an error it is tried again
				s.log.Warn("the directory is not shared", zap.String("directory", p.Dir), zap.Error(result.Err))
			}
		}
		before = p
	}
}

// doAfterShare repeats a write that a pending share has refused.
func (s *server) doAfterShare(ctx context.Context, c store.Command) (store.Result, error) {
	if !s.machine.Database().AwaitShare(s.life) {
		return store.Result{}, &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: share.ErrBusy.Cause}
	}
	return s.Do(ctx, c)
}

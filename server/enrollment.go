package server

import (
	"context"
	"crypto/rand"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"time"

	"go.uber.org/zap"
	"google.golang.org/grpc/status"

	"pando/config"
	"pando/httpapi"
	"pando/internal/cluster/ca"
	"pando/internal/cluster/enroll"
	"pando/metrics"
	"pando/raft"
	"pando/store"
)

// startEnrollment begins what a self-managed member does beyond others. It comes after the guard and
// before any port is served.
func (s *server) startEnrollment() {
	if s.identity == nil {
		return
	}
	s.enrollment = enroll.NewService(enroll.Options{
		Member: enrolling{s}, Dir: s.identity.Dir, Guard: s.guard, V2: s.auth, Logger: s.log,
		V3: func() enroll.UsersV3 { return s.v3.server.OwnUsers() },
	})
	s.metrics.ShowCertificates(s.certificateEnds)
	s.wg.Go(func() { s.identity.KeepRenewing(s.life) })
}

// secure is housekeeping's step for a self-managed member. In a new cluster it switches
// authentication on.
func (s *server) secure() {
	switch {
	case s.enrollment == nil || !s.published:
	case s.secured():
		s.identity.CaughtUp()
	case s.Healthy() && s.Leader() == s.MemberID():
		if err := s.enrollment.Secure(s.life); err != nil && s.life.Err() == nil {
			s.log.Warn("cannot switch authentication on, will retry; clients are refused meanwhile", zap.Error(err))
		}
	}
}

func (s *server) secured() bool { return s.enrollment == nil || s.enrollment.Secured(s.View()) }

// vouches is access.Options.Vouches.
func (s *server) vouches() func(v *store.View, name, generation string) bool {
	if s.identity == nil {
		return nil
	}
	return func(v *store.View, name, generation string) bool { return s.enrollment.Vouches(v, name, generation) }
}

// AcceptClient implements ports.Policy.
func (s *server) AcceptClient(c *x509.Certificate) error {
	if !s.knowsRestrictions() {
		return errors.New("this member is still reading its log")
	}
	return s.enrollment.AcceptClient(s.View(), c)
}

// AwaitClient holds up a handshake while the member starts, and if another member may have signed the
// certificate a moment ago.
func (s *server) AwaitClient(ctx context.Context, c *x509.Certificate) {
	const pause = 20 * time.Millisecond
	known := func() bool { return s.AcceptClient(c) == nil && s.enrollment.KnowsUser(s.View(), c.Subject.CommonName) }
	if !ca.Client.Marks(c) || known() {
		return
	}
	ctx, cancel := context.WithTimeout(ctx, s.requestTimeout())
	defer cancel()
	for !s.knowsRestrictions() || !s.secured() {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pause):
		}
	}
	if !known() && s.Healthy() {
		_ = s.ReadBarrier(ctx) // without it the certificate is refused
	}
}

// guardPeerPort lets those who have no certificate join, and do nothing else.
func (s *server) guardPeerPort(members http.Handler) http.Handler {
	if s.enrollment == nil {
		return members
	}
	return s.enrollment.GuardPeerPort(members)
}

// enrollmentAPI is httpapi.Options.Enrollment.
func (s *server) enrollmentAPI() func(*http.Request) (any, error) {
	if s.enrollment == nil {
		return nil
	}
	return func(r *http.Request) (any, error) {
		answer, err := s.enrollment.Answer(r)
		if refused, ok := errors.AsType[*enroll.Refusal](err); ok {
			return nil, &httpapi.MemberError{Status: refused.Status, Message: refused.Message}
		}
		if failure, isV3 := status.FromError(err); isV3 && err != nil {
			return nil, &httpapi.MemberError{Status: http.StatusServiceUnavailable, Message: failure.Message()}
		}
		return answer, err
	}
}

func (s *server) certificateEnds() (all []metrics.Certificate) {
	for pair, end := range s.identity.Ends() {
		all = append(all, metrics.Certificate{Kind: string(pair), Expires: end})
	}
	for _, h := range s.enrollment.Holders(s.View()) {
		if !h.Ended {
			all = append(all, metrics.Certificate{Kind: "client", User: h.Name, Expires: h.Expires})
		}
	}
	return all
}

// enrolling is the server as package enroll sees it.
type enrolling struct{ *server }

// NewID implements enroll.Member, as Add and RemoveIfSilent do.
func (s enrolling) NewID(peerURLs []string) uint64 {
	return config.MemberID(peerURLs, rand.Text())
}

// Add adds a learner.
func (s enrolling) Add(ctx context.Context, id uint64, peerURLs []string) error {
	err := s.changeMembership(ctx, memberChange{Method: http.MethodPost, ID: id, PeerURLs: peerURLs})
	if hasReason(err, selfManaged) {
		return &enroll.Refusal{Status: http.StatusConflict, Message: err.Error()}
	}
	return err
}

// RemoveIfSilent takes a member that is gone already for removed.
func (s enrolling) RemoveIfSilent(ctx context.Context, id uint64) error {
	switch err := s.changeMembership(ctx, memberChange{Method: http.MethodDelete, ID: id, IfSilent: true}); {
	case errors.Is(err, errMemberAnswers), errors.Is(err, errLastMember): // the last one leads
		return enroll.ErrAnswers
	case err != nil && !hasReason(err, removedMember):
		return fmt.Errorf("removing member %s: %w", raft.FormatID(id), err)
	}
	return nil
}

func hasReason(err error, why reason) bool {
	refused, ok := errors.AsType[*refusal](err)
	return ok && refused.reason == why
}

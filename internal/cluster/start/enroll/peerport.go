package enroll

import (
	"context"
	"errors"
	"net"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/monitoring/audit"
	"pando/internal/network/peer"
	"pando/internal/security/access"
	"pando/internal/security/ca"
	"pando/internal/security/traffic"
)

const (
	bodyTimeout = 10 * time.Second
	// admitTimeout bounds the admission of one member. It is below the joiner's answerTimeout.
	admitTimeout = 30 * time.Second
)

// GuardPeerPort answers those who want to join, and passes the requests of members on.
func (s *Service) GuardPeerPort(members http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		certified := r.TLS != nil && len(r.TLS.VerifiedChains) > 0
		need := access.NeedOfPeer(r.URL.Path)
		if need == access.AMember && certified {
			members.ServeHTTP(w, r)
			return
		}
		_ = http.NewResponseController(w).SetReadDeadline(time.Now().Add(bodyTimeout))
		w.Header().Set("Connection", "close") // the port has few connections, which members need
		if need != access.TokenHolder || r.Method != http.MethodPost {
			peer.Respond(w, refuse(http.StatusUnauthorized, "this needs a member's certificate"))
			return
		}
		welcome, err := s.receive(w, r, certified)
		if refusal, ok := errors.AsType[*peer.Refusal](err); ok {
			peer.Respond(w, refusal)
		} else if err != nil { // the joiner asks again
			peer.Respond(w, refuse(http.StatusServiceUnavailable, "the cluster cannot admit a member now: %v", err))
		} else {
			peer.Respond(w, welcome)
		}
	})
}

// receive checks an application, and admits its sender.
func (s *Service) receive(w http.ResponseWriter, r *http.Request, certified bool) (*welcome, error) {
	var asks application
	if err := peer.ReadRequest(r, &asks); err != nil {
		return nil, err
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	a, err := s.authority()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), admitTimeout)
	defer cancel()
	token := s.tokenWith(asks.Secret)
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	joiner := &traffic.Client{Identity: traffic.Identity{API: traffic.V2, Address: from}}
	if certified && asks.Secret == nil {
		return s.admitCertified(ctx, asks, joiner)
	}
	err = s.o.Guard.AllowJoiner(ctx, from, func() error { return s.checkToken(token) })
	if refusesToken(err) || errors.Is(err, access.ErrTooManyGuesses) {
		s.o.Audit.Refused(audit.Record{Action: "join", Key: token.ID(), Detail: err.Error()}, joiner)
	}
	if errors.Is(err, access.ErrTooManyGuesses) {
		return nil, refuse(http.StatusTooManyRequests, "%v", err)
	}
	if refusesToken(err) {
		if note, ok := s.wrongTokens.AllowClient("", "", from); ok {
			s.log.Warn("refused a machine that wants to join (not every attempt is logged)", zap.String("from", from), zap.Error(err),
				note, logging.MarkClients)
		}
	}
	if err == nil && asks.NeedsQuorum {
		err = s.o.Member.ReadBarrier(ctx)
	}
	if err != nil {
		return nil, err
	}
	joiner.User = "token:" + token.ID()
	place, err := s.addMember(traffic.WithClient(ctx, joiner), asks, from)
	if err != nil {
		return nil, err
	}
	if err := s.checkToken(token); err != nil { // it may have been revoked meanwhile
		return nil, errors.Join(err, s.o.Member.RemoveIfSilent(r.Context(), place.MemberID))
	}
	s.log.Info("admitted a member", zap.String("name", asks.Name), zap.Strings("peer urls", asks.PeerURLs),
		zap.String("from", from), zap.String("token-id", token.ID()))
	return &welcome{wirePlace: *place, Certificate: ca.Encode(a.Certificate), Key: a.KeyPEM}, nil
}

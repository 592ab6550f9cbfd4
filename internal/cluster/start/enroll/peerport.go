package enroll

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/internal/cluster/peer"
	"pando/internal/cluster/start/ca"
	"pando/internal/guard/access"
	"pando/internal/history/audit"
	"pando/internal/history/traffic"
)

const (
	maxRequest  = 64 << 10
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
			answer(w, nil, refuse(http.StatusUnauthorized, "this needs a member's certificate"))
			return
		}
		welcome, err := s.receive(w, r)
		answer(w, welcome, err)
	})
}

// answer lets a joiner ask again after every error that is no Refusal.
func answer(w http.ResponseWriter, body any, err error) {
	w.Header().Set("Content-Type", "application/json")
	if err != nil {
		refusal, ok := errors.AsType[*peer.Refusal](err)
		if !ok {
			refusal = refuse(http.StatusServiceUnavailable, "the cluster cannot admit a member now: %v", err)
		}
		w.WriteHeader(refusal.Status)
		body = refusal
	}
	_ = json.NewEncoder(w).Encode(body) // the joiner may have left, and asks again then
}

// receive checks an application, and admits its sender.
func (s *Service) receive(w http.ResponseWriter, r *http.Request) (*welcome, error) {
	var asks application
	if err := decodeRequest(r, &asks); err != nil {
		return nil, err
	}
	_ = http.NewResponseController(w).SetReadDeadline(time.Time{})
	a, err := s.authority()
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(r.Context(), admitTimeout)
	defer cancel()
	token := &Token{CA: ca.FingerprintOf(a.Certificate)}
	copy(token.Secret[:], asks.Secret)
	from, _, _ := net.SplitHostPort(r.RemoteAddr)
	joiner := &traffic.Client{Identity: traffic.Identity{API: traffic.V2, Address: from}}
	err = s.o.Guard.AllowJoiner(ctx, from, func() error { return checkToken(s.o.Member.View(), token) })
	if refusesToken(err) || errors.Is(err, access.ErrTooManyGuesses) {
		s.o.Audit.Refused(audit.Record{Action: "join", Key: token.ID(), Detail: err.Error()}, joiner)
	}
	if errors.Is(err, access.ErrTooManyGuesses) {
		return nil, refuse(http.StatusTooManyRequests, "%v", err)
	}
	if refusesToken(err) {
		s.wrongTokens.Do(func() {
			s.log.Warn("refused a machine that wants to join (not every attempt is logged)", zap.String("from", from), zap.Error(err))
		})
	}
	if err != nil {
		return nil, err
	}
	joiner.User = "token:" + token.ID()
	place, err := s.addMember(traffic.WithClient(ctx, joiner), asks, from)
	if err != nil {
		return nil, err
	}
	if err := checkToken(s.o.Member.View(), token); err != nil { // it may have been revoked meanwhile
		return nil, errors.Join(err, s.o.Member.RemoveIfSilent(r.Context(), place.MemberID))
	}
	s.log.Info("admitted a member", zap.String("name", asks.Name), zap.Strings("peer urls", asks.PeerURLs),
		zap.String("from", from), zap.String("token-id", token.ID()))
	certificate, key, err := a.Encode()
	return &welcome{wirePlace: *place, Certificate: certificate, Key: key}, err
}

func decodeRequest(r *http.Request, into any) error {
	text, err := io.ReadAll(io.LimitReader(r.Body, maxRequest))
	if err == nil {
		err = json.Unmarshal(text, into)
	}
	if err != nil {
		return refuse(http.StatusBadRequest, "the body has to be a JSON object of at most %d bytes: %v", maxRequest, err)
	}
	return nil
}

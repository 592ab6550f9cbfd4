package enroll

import (
	"cmp"
	"context"
	"crypto/rand"
	"crypto/subtle"
	"net/http"
	"net/url"
	"slices"
	"time"

	"go.uber.org/zap"

	"pando/internal/security/ca"
	"pando/store"
)

// TokenRecord is what the cluster knows of a token. It outlives the token for a while, so that a
// joiner can be told why it is refused.
type TokenRecord struct {
	ID      string    `json:"id"`
	Hash    string    `json:"hash,omitempty"` // left out of answers
	Created time.Time `json:"created"`
	Expires time.Time `json:"expires"`
	Revoked bool      `json:"revoked,omitempty"`
	By      string    `json:"by,omitempty"` // the caller who asked for it
}

func (r TokenRecord) valid(now time.Time) bool { return !r.Revoked && now.Before(r.Expires) }

// TokenRequest asks for a token.
type TokenRequest struct {
	TTL int64 `json:"ttl"` // seconds
}

// NewToken is the answer to a TokenRequest.
type NewToken struct {
	TokenRecord
	Token string `json:"token"`
}

const (
	maxValidTokens = 1000
	maxEndedTokens = 100 // records of expired and revoked ones
	maxAddresses   = 7   // in a token
)

func (s *Service) newToken(ctx context.Context, by caller, r TokenRequest) (*NewToken, error) {
	if err := checkTTL(r.TTL); err != nil {
		return nil, err
	}
	v, err := s.current(ctx)
	if err = cmp.Or(err, s.checkCaller(by)); err != nil {
		return nil, err
	}
	if err := s.makeRoomForToken(ctx, v); err != nil {
		return nil, err
	}
	t := Token{CA: ca.FingerprintOf(s.o.Identity.issuer), Addresses: addressesOf(v.Members(), s.o.Member.MemberID())}
	_, _ = rand.Read(t.Secret[:]) // never fails: it ends the process instead
	now := time.Now().UTC()
	record := TokenRecord{ID: t.ID(), Hash: t.hash(), Created: now, Expires: now.Add(time.Duration(r.TTL) * time.Second)}
	record.By = by.recorded()
	if err := cmp.Or(s.write(ctx, v, tokenTable, record.ID, record), s.checkCaller(by)); err != nil {
		return nil, err
	}
	s.log.Info("made a token for joining", zap.String("token-id", record.ID), zap.Time("expires", record.Expires))
	record.Hash = ""
	return &NewToken{record, t.Text()}, nil
}

// makeRoomForToken forgets the oldest tokens that have ended.
func (s *Service) makeRoomForToken(ctx context.Context, v *store.View) error {
	all, now := tokensIn(v), time.Now()
	ended := slices.DeleteFunc(slices.Clone(all), func(r TokenRecord) bool { return r.valid(now) })
	if len(all)-len(ended) >= maxValidTokens {
		return refuse(http.StatusConflict, "%d tokens are valid, which is the limit: revoke some, or use one for many machines", maxValidTokens)
	}
	for _, r := range ended[:max(len(ended)-maxEndedTokens, 0)] {
		if err := s.remove(ctx, tokenTable, r.ID); err != nil {
			return err
		}
	}
	return nil
}

// tokensIn lists the records without their hashes, oldest first.
func tokensIn(v *store.View) []TokenRecord {
	all := []TokenRecord{}
	for id, r := range each[TokenRecord](v, tokenTable) {
		r.ID, r.Hash = id, ""
		all = append(all, r)
	}
	slices.SortFunc(all, func(a, b TokenRecord) int { return a.Created.Compare(b.Created) })
	return all
}

// validTokens lists the tokens with which a machine can join now.
func validTokens(v *store.View) []TokenRecord {
	now := time.Now()
	return slices.DeleteFunc(tokensIn(v), func(r TokenRecord) bool { return !r.valid(now) })
}

// addressesOf returns where a joiner may ask: first this member, then others that have started.
func addressesOf(members []store.Member, self uint64) []string {
	var own, others []string
	for _, m := range members {
		for _, text := range m.PeerURLs {
			switch u, err := url.Parse(text); {
			case err != nil:
			case m.ID == self:
				own = append(own, u.Host)
			case m.Name != "":
				others = append(others, u.Host)
			}
		}
	}
	all := append(own, others...)
	return all[:min(len(all), maxAddresses)]
}

func (s *Service) revokeToken(ctx context.Context, id string) (*TokenRecord, error) {
	v, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	r, index := read[TokenRecord](v, tokenTable, id)
	if index == 0 {
		return nil, refuse(http.StatusNotFound, "the cluster knows no such token; `pando token list` shows the IDs")
	}
	r.Revoked = true
	if err := s.write(ctx, v, tokenTable, id, r); err != nil {
		return nil, err
	}
	s.log.Info("revoked a token for joining", zap.String("token-id", id))
	r.Hash = ""
	return &r, nil
}

// tokenWith returns this cluster's token with a secret.
func (s *Service) tokenWith(secret []byte) *Token {
	t := &Token{CA: ca.FingerprintOf(s.o.Identity.issuer)}
	copy(t.Secret[:], secret)
	return t
}

// checkToken says why a token does not count. No token counts before Secure has dropped the tokens
// of a restored backup.
func (s *Service) checkToken(t *Token) error {
	const advice = ". Get a new one with `pando token` on a member"
	if !s.Secured(s.o.Member.View()) {
		return errStarting
	}
	switch r, _ := read[TokenRecord](s.o.Member.View(), tokenTable, t.ID()); {
	case subtle.ConstantTimeCompare([]byte(r.Hash), []byte(t.hash())) == 0:
		return refuse(http.StatusForbidden, "the token is wrong: it is unknown to the cluster"+advice)
	case r.Revoked:
		return refuse(http.StatusForbidden, "the token has been revoked"+advice)
	case !r.valid(time.Now()):
		return refuse(http.StatusForbidden, "the token expired at %s"+advice, r.Expires.Format(time.RFC3339))
	}
	return nil
}

package enroll

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"slices"

	"go.uber.org/zap"

	"pando/internal/security/access"
	"pando/internal/security/auth"
	"pando/internal/security/ca"
	"pando/store"
)

// caller is the certificate with which a token or another certificate is asked for. Their records
// name it, so that they end when it is revoked. A password that comes with it does not matter: nobody
// connects without a certificate.
type caller struct{ name, generation string }

const (
	// onMember stands in a record for root's certificate in a member's directory. No holder has this name.
	onMember = "(member)"
	// unknownCaller stands in the records that a member of 1.1.0 has written.
	unknownCaller = ""
)

func callerOf(r *http.Request) caller {
	if r.TLS == nil || len(r.TLS.PeerCertificates) == 0 {
		return caller{}
	}
	subject := r.TLS.PeerCertificates[0].Subject
	return caller{subject.CommonName, subject.SerialNumber}
}

func (c caller) recorded() string {
	if c == (caller{auth.RootName, ca.OwnGeneration}) {
		return onMember
	}
	return c.name
}

// checkCaller comes both before and after a record is written. So a concurrent revocation either finds
// the record, or keeps the secret from being sent.
func (s *Service) checkCaller(c caller) error {
	if !s.Vouches(s.o.Member.View(), c.name, c.generation) {
		return refuse(http.StatusUnauthorized, "the certificate of this request has been revoked")
	}
	return nil
}

// callers are those who have asked for a holder's certificates.
func (h Holder) callers() []string {
	if h.By == nil {
		return []string{unknownCaller}
	}
	return h.By
}

// Revocation is the holder whose certificates were revoked, and what has ended with them.
type Revocation struct {
	Holder
	EndedTokens  []string `json:"endedTokens,omitempty"`       // IDs
	EndedHolders []string `json:"endedCertificates,omitempty"` // names; their users stay
	// Unchecked are the valid tokens and the holders of which it is not known who asked for them.
	Unchecked []string `json:"unchecked,omitempty"`
}

// revokeHolder ends all certificates of a name with its first entry, and then what was made with them.
// The record goes last, so that a second call finishes what an interrupted one began. Each step changes
// a field that members of 1.1.0 obey.
func (s *Service) revokeHolder(ctx context.Context, name string) (*Revocation, error) {
	s.changing.Lock()
	defer s.changing.Unlock()
	v, err := s.current(ctx)
	if err != nil {
		return nil, err
	}
	h, index := read[Holder](v, holderTable, name)
	if index == 0 {
		return nil, noCertificate(name)
	}
	ctx, cancel := outlastCaller(ctx)
	defer cancel()
	if err := s.endCertificates(ctx, Holder{Name: name, Adopted: h.Adopted, By: h.By}); err != nil {
		return nil, err
	}
	ctx = withoutAdmission(ctx)
	r := &Revocation{Holder: h}
	ended, err := s.endDependents(ctx, name)
	if err == nil {
		r.EndedTokens, err = s.endTokens(ctx, ended)
	}
	if err == nil && name != auth.RootName {
		err = s.withdraw(ctx, h)
	}
	if err != nil {
		return nil, err
	}
	r.EndedHolders, r.Unchecked = ended[1:], s.unchecked(s.o.Member.View())
	return r, s.remove(ctx, holderTable, name)
}

func noCertificate(name string) error {
	return refuse(http.StatusNotFound, "%q has no certificate; `pando cert list` shows who has", name)
}

// outlastCaller returns a context for a revocation. A holder who revokes its own name loses its
// connection at the first step.
func outlastCaller(ctx context.Context) (context.Context, context.CancelFunc) {
	return context.WithTimeout(context.WithoutCancel(ctx), admitTimeout)
}

// withoutAdmission returns a context for the steps after the first, whose writes no longer depend on
// the caller's rights. The history still names the caller.
func withoutAdmission(ctx context.Context) context.Context {
	free := &access.Context{Context: ctx}
	if admission := access.AdmissionOf(ctx); admission != nil {
		free.Client = admission.Client
	}
	return free
}

// endCertificates replaces a holder's record by h in a new generation, whoever has changed it meanwhile.
func (s *Service) endCertificates(ctx context.Context, h Holder) error {
	h.end()
	for {
		err := s.write(ctx, s.o.Member.View(), holderTable, h.Name, h)
		if err == nil {
			s.log.Info("revoked the certificates of a user", zap.String("user", h.Name))
		}
		if !errors.Is(err, errRaced) {
			return err
		}
	}
}

// endDependents ends the certificates of each holder for whom one was made with those of name, also
// through others. It returns name, followed by theirs.
func (s *Service) endDependents(ctx context.Context, name string) ([]string, error) {
	ended := []string{name}
	isEnded := func(name string) bool { return slices.Contains(ended, name) }
	for again := true; again; { // one that is still valid may make further ones meanwhile
		again = false
		for _, h := range each[Holder](s.o.Member.View(), holderTable) {
			if h.Ended && isEnded(h.Name) || !slices.ContainsFunc(h.By, isEnded) {
				continue
			}
			if err := s.endCertificates(ctx, h); err != nil {
				return nil, err
			}
			again = true
			if !isEnded(h.Name) {
				ended = append(ended, h.Name)
			}
		}
	}
	return ended, nil
}

// endTokens revokes the tokens that these holders have made. Those of an unknown caller count as root's.
func (s *Service) endTokens(ctx context.Context, holders []string) (ids []string, err error) {
	for _, t := range validTokens(s.o.Member.View()) {
		if !slices.Contains(holders, cmp.Or(t.By, auth.RootName)) {
			continue
		}
		if _, err := s.revokeToken(ctx, t.ID); err != nil {
			return nil, err
		}
		ids = append(ids, t.ID)
	}
	return ids, nil
}

// unchecked includes what has outlived its caller, because a member of 1.1.0 revoked that.
func (s *Service) unchecked(v *store.View) (all []string) {
	unknown := func(name string) bool { return name != onMember && s.generationsIn(v)[name].series == "" }
	for _, t := range validTokens(v) {
		if unknown(t.By) {
			all = append(all, "token "+t.ID)
		}
	}
	for _, h := range s.Holders(v) {
		if !h.Ended && slices.ContainsFunc(h.callers(), unknown) {
			all = append(all, "certificate "+h.Name)
		}
	}
	return all
}

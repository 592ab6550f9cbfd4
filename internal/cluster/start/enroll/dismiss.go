package enroll

import (
	"cmp"
	"context"
	"slices"

	"go.uber.org/zap"

	"pando/internal/security/auth"
	"pando/internal/security/policy"
	"pando/store"
)

// A certificate never outlives its user. Otherwise it would keep its rights in the other API, and
// would get the rights of the next user of that name. So each holder has a user in both APIs, and
// the certificates end before either user does.

// Dismiss is the auth.Dismissal of a self-managed cluster. If the user is a holder, Dismiss also ends
// its certificates and its join tokens, and deletes it in the other API. Certificates that the holder
// has issued to others stay valid. The record goes last, so a second call finishes an interrupted one.
func (s *Service) Dismiss(ctx context.Context, name string, deleteUser func(context.Context) error) error {
	if name == auth.RootName {
		return deleteUser(ctx)
	}
	ctx, cancel := outlastCaller(ctx)
	defer cancel()
	v, err := s.current(ctx)
	if err != nil {
		return err
	}
	if h, index := read[Holder](v, holderTable, name); index != 0 {
		return s.dismissHolder(ctx, name, h, deleteUser)
	}
	if err := deleteUser(ctx); err != nil {
		return err
	}

	// The user may have been given a first certificate meanwhile. issue looks for the user after it
	// has written the record, so one of the two requests notices the other.
	if v, err = s.current(ctx); err != nil {
		return err
	}
	h, index := read[Holder](v, holderTable, name)
	if index == 0 {
		return nil
	}
	return s.dismissHolder(withoutAdmission(ctx), name, h, func(context.Context) error { return nil })
}

func (s *Service) dismissHolder(ctx context.Context, name string, h Holder, deleteUser func(context.Context) error) error {
	ended := Holder{Name: name, By: h.By, Adopted: true} // `cert revoke` must spare a later user of that name
	if err := s.endCertificates(ctx, ended); err != nil {
		return err
	}
	refusal := deleteUser(ctx) // under the caller's own rights, and with the API's own response
	return cmp.Or(asRefusal(s.forget(withoutAdmission(ctx), ended)), refusal)
}

// forget removes what is left of a dismissed holder. The record stays while `cert revoke` may need it
// to end the certificates that the holder has issued.
func (s *Service) forget(ctx context.Context, h Holder) error {
	if _, err := s.endTokens(ctx, []string{h.Name}); err != nil {
		return err
	}
	if err := s.removeUser(ctx, h.Name); err != nil {
		return err
	}
	for name, other := range each[Holder](s.o.Member.View(), holderTable) {
		if name != h.Name && slices.Contains(other.By, h.Name) {
			return s.endCertificates(ctx, h) // again, in case a request has renewed one meanwhile
		}
	}
	return s.remove(ctx, holderTable, h.Name)
}

// endOrphans ends the certificates of each holder whose user was removed. Releases before 1.14.0 delete a
// user without its certificates. Every member calls endOrphans as it starts, so the last member of a
// rolling upgrade finds all orphans.
func (s *Service) endOrphans(ctx context.Context) error {
	v := s.o.Member.View()
	for name, h := range each[Holder](v, holderTable) {
		if h.Ended || !s.wasRemoved(v, name) {
			continue
		}
		h.end()
		if err := s.write(ctx, v, holderTable, name, h); err != nil {
			return err
		}
		s.log.Warn("revoked the certificates of a user that an earlier release has removed: "+
			"`pando user remove` removes the rest, and `pando cert` issues a new certificate", zap.String("user", name))
	}
	return nil
}

// wasRemoved reports whether somebody has deleted a holder's user. A v3 user that is missing together
// with its role does not count, because the cluster may come from a copy without the v3 data.
func (s *Service) wasRemoved(v *store.View, name string) bool {
	if _, missing := s.o.V2.User(v, name); missing != nil {
		return true
	}
	return !s.o.V3.HasUser(name) && s.o.V3.HasRole(policy.CertificateRole(name))
}

func (s *Service) hasBothUsers(v *store.View, name string) bool {
	_, missing := s.o.V2.User(v, name)
	return missing == nil && s.o.V3.HasUser(name)
}

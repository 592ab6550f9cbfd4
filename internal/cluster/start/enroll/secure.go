package enroll

import (
	"context"
	"errors"
	"fmt"

	"go.uber.org/zap"

	"pando/internal/security/auth"
	"pando/store"
)

const securedKey = "secured"

// errStarting makes a joiner retry until the cluster is Secured.
var errStarting = errors.New("it is still starting")

// Secured reports whether this cluster has completed Secure. Until then no client may connect, and
// no machine may join. A restored backup has the record of another cluster.
func (s *Service) Secured(v *store.View) bool {
	if !s.secured.Load() {
		if cluster, _ := read[uint64](v, clusterTable, securedKey); cluster == s.o.Member.ClusterID() {
			s.secured.Store(true)
		}
	}
	return s.secured.Load()
}

// Tend is a duty of housekeeping: the leader of a new cluster calls Secure, and each member
// calls endOrphans.
func (s *Service) Tend(ctx context.Context) (done bool) {
	switch m := s.o.Member; {
	case s.Secured(m.View()):
		s.o.Identity.CaughtUp()
		s.swept = s.swept || s.endOrphans(ctx) == nil // after an error, the next round tries again
	case m.Healthy() && m.Leader() == m.MemberID():
		if err := s.Secure(ctx); err != nil && ctx.Err() == nil {
			s.log.Warn("cannot switch authentication on, will retry; clients are refused meanwhile", zap.Error(err))
		}
	}
	return s.Secured(s.o.Member.View())
}

// Secure makes a root in both APIs and switches their authentication on, without a guest. It drops
// the tokens of a restored backup, which may have been revoked since. Each step looks at what is
// there, so a call after a crash or an error goes on.
func (s *Service) Secure(ctx context.Context) error {
	v, err := s.current(ctx)
	if err != nil || s.Secured(v) {
		return err
	}
	for _, t := range []table{tokenTable, claimTable} {
		if t.in(v) == nil {
			continue
		}
		if _, err := s.o.Member.Do(ctx, store.Command{Method: store.MethodDelete, Path: t.path(), Dir: true, Recursive: true}); err != nil {
			return err
		}
	}
	if err := s.markOldCertificates(ctx, v); err != nil {
		return err
	}
	if err := s.o.V3.GrantRole(ctx, auth.RootName, auth.RootName); err != nil {
		return fmt.Errorf("v3: %w", err)
	}
	if err := s.o.V3.Enable(ctx); err != nil {
		return fmt.Errorf("v3: %w", err)
	}
	if err := s.secureV2(ctx); err != nil {
		return fmt.Errorf("v2: %w", err)
	}
	if err := s.write(ctx, v, clusterTable, securedKey, s.o.Member.ClusterID()); err != nil {
		return err
	}
	s.log.Info("authentication is on in both APIs: clients need a certificate of the cluster's CA")
	return nil
}

// markOldCertificates marks the holders of a restored backup whose certificates another CA has signed.
// The records of 1.1.0 name no CA: theirs was another one if this start has made the present one.
func (s *Service) markOldCertificates(ctx context.Context, v *store.View) error {
	for name, h := range each[Holder](v, holderTable) {
		if h.Ended || h.Issuer == issuerID(s.o.Identity.issuer) || h.Issuer == "" && !s.o.Identity.newCA {
			continue
		}
		h.Ended = true
		if err := s.write(ctx, v, holderTable, name, h); err != nil {
			return err
		}
	}
	return nil
}

func (s *Service) secureV2(ctx context.Context) error {
	if _, missing := s.o.V2.User(s.o.Member.View(), auth.RootName); missing != nil {
		if err := s.o.V2.AddCertifiedUser(ctx, itself, auth.RootName); err != nil {
			return err
		}
	}
	if err := s.emptyGuest(ctx); err != nil || s.o.Member.View().AuthEnabled() {
		return err
	}
	return s.o.V2.Enable(ctx, itself)
}

// emptyGuest leaves a role guest without rights. Otherwise switching authentication on would make a
// guest that may do everything.
func (s *Service) emptyGuest(ctx context.Context) (err error) {
	change := auth.Role{Role: auth.GuestName}
	switch guest, missing := s.o.V2.Role(s.o.Member.View(), auth.GuestName); {
	case missing != nil:
		change.Permissions.KV = auth.Patterns{Read: []string{}, Write: []string{}} // clients expect lists, not null
	case guest.Permissions.Empty():
		return nil
	default:
		change.Revoke = &guest.Permissions
	}
	_, _, err = s.o.V2.PutRole(ctx, itself, change)
	return err
}

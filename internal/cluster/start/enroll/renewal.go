package enroll

import (
	"context"
	"fmt"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/host"
	"pando/internal/security/ca"
	"pando/internal/wait"
)

// renew signs the certificates that are due. Once the member serves, it needs the lock.
func (id *Identity) renew() error {
	cfg := id.start.Config
	pairs, err := id.Dir.Renew(ca.Own{
		Name: cfg.Name, Hosts: id.start.Hosts(), ClientHosts: cfg.CertHosts(), Lifetime: cfg.Enrollment.CertLifetime,
	}, host.Now())
	if len(pairs) > 0 && id.ports != nil {
		id.ports.ReloadCertificates()
	}
	return err
}

// renewAtStart fails only if the member has no valid certificates to start with.
func (id *Identity) renewAtStart() error {
	before, had := id.Ends()[ca.MemberPair]
	err := id.renew()
	if err == nil {
		if had && host.Now().After(before) {
			id.start.Logger.Warn("this member's certificate expired while it was off. It has renewed it, and comes back by itself",
				zap.Time("expired", before))
		}
		return nil
	}
	for _, p := range []ca.Pair{ca.MemberPair, ca.ServerPair} {
		if c := id.Dir.Usable(p, id.issuer); c == nil || host.Now().After(c.NotAfter) {
			return fmt.Errorf("%s is missing or has expired, and cannot be renewed: %w. If the clock is wrong, set it. "+
				"Otherwise copy ca.key from another member into %s, or run `pando rejoin`", id.Dir.CertFile(p), err, id.Dir)
		}
	}
	id.warnOfRenewal(err)
	return nil
}

func (id *Identity) warnOfRenewal(err error) {
	id.start.Logger.Warn("cannot renew this member's certificates, will retry", zap.Error(err),
		zap.Time("expires", id.Ends()[ca.MemberPair]))
}

// clockGlance is how soon a member renews its certificates after its clock was set.
const clockGlance = 2 * time.Second

// KeepRenewing renews the member's certificates when they are due or its host gets another name.
// It returns when ctx ends.
func (id *Identity) KeepRenewing(ctx context.Context) {
	seldom := rate.Sometimes{Interval: time.Hour}
	period := min(id.start.Config.Enrollment.CertLifetime/20, time.Minute)
	for checked := (time.Time{}); wait.Beat(ctx, min(period, clockGlance)); {
		now := host.Now().Round(0) // by the wall clock, so that a jump counts
		if now.Sub(checked).Abs() < period {
			continue
		}
		checked = now
		id.mu.Lock()
		err := id.renew()
		id.mu.Unlock()
		if err != nil {
			seldom.Do(func() { id.warnOfRenewal(err) })
		}
	}
}

// Ends says when the certificates in the directory expire. Any goroutine may call it.
func (id *Identity) Ends() map[ca.Pair]time.Time {
	ends := map[ca.Pair]time.Time{}
	for _, p := range append([]ca.Pair{ca.CAPair}, ca.OwnPairs...) {
		if c, err := id.Dir.Certificate(p); err == nil {
			ends[p] = c.NotAfter
		}
	}
	return ends
}

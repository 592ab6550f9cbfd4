package server

import (
	"context"
	"slices"
	"time"

	"pando/auth"
	"pando/internal/guard/access"
)

// startGuard makes what decides about requests. It comes before any port is served.
func (s *server) startGuard() {
	cfg := s.cfg
	s.auth = auth.NewService(s, s.log)
	s.guard = access.New(access.Options{
		Member: s, V2: s.auth, V3: s.machine.Database().Users(), LastChange: s.node.LastFence, Do: s.Do,
		BesideEtcd3: s.beside.Live, Vouches: s.vouches(),
		V2On: cfg.APIs.V2On, V2Off: cfg.APIs.V2Off, IgnoreCertificates: !cfg.ClientTLS.ClientCertAuth,
		ClientCAAlone: cfg.ClientTLS.CAAlone(), PeerCAAlone: cfg.PeerTLS.CAAlone(), PeerAddresses: cfg.PeerTLS.ComparesAddresses(),
	})
	s.metrics.HideDirectories(func() bool { return !s.knowsRestrictions() || s.guard.Now().Any() })
	s.metrics.CountShares(func() []string { return s.store.View().Shares })
	s.startEnrollment()
	s.ports.Enforce(s)
}

// knowsRestrictions reports whether inherit has seen the replayed state.
func (s *server) knowsRestrictions() bool {
	select {
	case <-s.restricted:
		return true
	default:
		return false
	}
}

// inherit puts into force what etcd enforced, if the directory has just been taken over. It is
// called when the log has been replayed, before keys are served.
func (s *server) inherit() {
	// What etcd enforces shows once a new member has caught up.
	joinsEtcd := (s.first || !s.isPublished()) && s.beside.Heard()
	s.inheriting = (!s.first || joinsEtcd) && len(s.guard.Inherit(s.MemberID())) > 0 || joinsEtcd
	close(s.restricted)
	v := s.View()
	switch {
	case s.guard.Serves(v, access.WithV2):
	case s.beside.Live() && !s.cfg.APIs.V2Off:
		s.log.Warn("the v2 API is off while etcd 3 may be a member, as in etcd; --enable-v2 turns it on")
	case access.HasV2Keys(v):
		s.log.Warn("the v2 API is off, and its keys are not served; --enable-v2 turns it on")
	case !s.cfg.APIs.V2Off:
		s.log.Info("the v2 API is off, because etcd 3 left v3 passwords and no v2 keys here; --enable-v2 turns it on")
	}
	for _, dir := range v.RecordedShares() {
		if !slices.Contains(v.Shares, dir) && s.guard.Now().Any() {
			s.log.Warn("etcd has ended a share, and both APIs still have its keys: they stay guarded as shared ones until `pando share --end " + dir + "`")
		}
	}
	if s.cfg.ClientTLS.CAAlone() {
		s.reportCAAlone("", s.guard.Restricts(v, access.ClientCertificates))
	}
	if s.cfg.PeerTLS.CAAlone() {
		s.reportCAAlone("peer-", s.guard.Restricts(v, access.PeerCertificates))
	}
}

// reportCAAlone says what a CA without the flag that demands certificates means here.
func (s *service) reportCAAlone(prefix string, demanded bool) {
	if demanded {
		s.log.Info("--" + prefix + "trusted-ca-file requires a certificate from everybody who connects, as it did under etcd 3")
		return
	}
	s.log.Warn("--" + prefix + "trusted-ca-file alone lets everybody connect without a certificate, unlike in etcd 3: " +
		"add --" + prefix + "client-cert-auth to require one")
}

// recordInherited writes the restrictions of a takeover into the log, which makes them durable. It
// decides again when the member has caught up. The result is that of write.
func (s *server) recordInherited() bool {
	if !s.inheriting {
		return true
	}
	for s.ReadBarrier(s.life) != nil {
		select {
		case <-time.After(s.cfg.Heartbeat):
		case <-s.life.Done():
			return false
		case <-s.node.Done():
			return false
		}
	}
	for _, r := range s.guard.Inherit(s.MemberID()) {
		if !s.write(r.Command()) {
			return false
		}
	}
	s.inheriting = false
	return true
}

// Restricts implements ports.Policy. A client's handshake waits until the answer is known.
func (s *server) Restricts(ctx context.Context, r access.Restriction) bool {
	if r != access.ClientCertificates {
		return s.holdsForPeers(r)
	}
	select {
	case <-s.restricted:
	case <-ctx.Done():
	case <-s.life.Done():
	}
	return !s.knowsRestrictions() || s.guard.Restricts(s.View(), r)
}

// holdsForPeers reports whether a restriction of the peer port is in force. It cannot wait, because
// the member needs its peers to catch up. Until then it says yes wherever etcd 3 has left a trace.
func (s *server) holdsForPeers(r access.Restriction) bool {
	known, v := s.knowsRestrictions(), s.View()
	if holds := s.guard.Restricts(v, r); holds || known {
		return holds
	}
	return s.beside.Heard() || wasTakenOver(s.cfg) || access.LastRunByEtcd34(v, s.MemberID())
}

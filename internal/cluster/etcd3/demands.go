package etcd3

import (
	"errors"
	"fmt"
	"slices"

	"pando/config"
	"pando/internal/security/access"
)

// Only a member's flags decide whether its ports demand a certificate. etcd and earlier releases
// may have read the same flags the other way, and the cluster's record says how. No port may open or
// close unnoticed. So a member keeps a port closed that etcd kept closed, and exits if it finds any
// contradiction after its ports have begun to serve.

// Contradiction is a port whose flags mean the opposite of what its cluster has done so far.
type Contradiction struct {
	// Opens is true if the port would stop demanding a certificate, and false if it would begin to.
	Opens bool
	// Problem continues a sentence that begins with the member. Remedy names the flag to change.
	Problem, Remedy string

	flags *config.TLS // of the port
}

// Contradictions compares a member's flags with its cluster. demanded reports whether the cluster's
// ports demand a certificate under these flags so far.
func Contradictions(cfg *config.Config, demanded func(access.Restriction) bool) (all []Contradiction) {
	for _, port := range []struct {
		name, prefix, callers string
		flags                 *config.TLS
		listen                []config.Listen
		record                access.Restriction
	}{
		{"client", "", "clients", &cfg.ClientTLS, slices.Concat(cfg.ListenClient, cfg.ListenMetrics), access.ClientCertificates},
		{"peer", "peer-", "members and proxies", &cfg.PeerTLS, cfg.ListenPeer, access.PeerCertificates},
	} {
		if !port.flags.CAAlone() || !slices.ContainsFunc(port.listen, config.Listen.Secure) {
			continue
		}
		caFile, certAuth := "--"+port.prefix+"trusted-ca-file", "--"+port.prefix+"client-cert-auth"
		switch before, now := demanded(port.record), port.flags.DemandsCertificates(); {
		case before && !now:
			all = append(all, Contradiction{
				Opens:   true,
				Problem: fmt.Sprintf("has %s=false, which would open a %s port that etcd kept closed because of %s", certAuth, port.name, caFile),
				Remedy:  fmt.Sprintf("Omit %s to keep demanding certificates. To open the port, omit %s too", certAuth, caFile),
				flags:   port.flags,
			})
		case now && !before:
			all = append(all, Contradiction{
				Problem: fmt.Sprintf("has %s without %s, and that has demanded no certificate in this cluster so far", caFile, certAuth),
				Remedy:  fmt.Sprintf("Set %s=true if all %s have a certificate, or %[1]s=false to admit anybody", certAuth, port.callers),
			})
		}
	}
	return all
}

// refusal returns the error with which a member exits, or nil if there is no contradiction.
func refusal(all []Contradiction) error {
	var errs []error
	for _, c := range all {
		errs = append(errs, fmt.Errorf("this member %s. %s", c.Problem, c.Remedy))
	}
	return errors.Join(errs...)
}

// OverruleWaivers removes from Config each cert-auth flag that is set to false and would open a port
// that etcd kept closed. etcd's sample configuration has both flags. OverruleWaivers is called before the
// ports are served. If a flag is false beside a CA, it waits until the log has been replayed or has stopped.
func (t *Restrictions) OverruleWaivers() error {
	if !t.Config.ClientTLS.IgnoresCA() && !t.Config.PeerTLS.IgnoresCA() {
		return nil
	}
	select {
	case <-t.Member.Replayed():
	case <-t.Member.Done():
		return t.Member.Err()
	}
	v := t.Member.View()
	// A member that has never started may have only the log's first entries, which name no version.
	replacesEtcd := t.Member.Record().Started() && access.LastRunByEtcd34(v, t.Member.MemberID())
	all := Contradictions(t.Config, func(r access.Restriction) bool { return replacesEtcd || t.Guard.Restricts(v, r) })
	for _, c := range all {
		if c.Opens { // a missing record means nothing yet: the cluster may be new, or ahead of this member
			c.flags.Waived = false
			t.Log.Warn(fmt.Sprintf("this member %s, so that flag is ignored. %s", c.Problem, c.Remedy))
		}
	}
	return nil
}

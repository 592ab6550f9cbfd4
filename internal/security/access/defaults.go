package access

import (
	"slices"

	"pando/store"
)

// byDefault is the value in the record of a restriction that a cluster has had from its start. A
// member's flags can waive such a restriction, but not a restriction that comes from etcd.
const byDefault = "default"

// DefaultCommand returns the command that records a restriction of ApplyDefaults.
func (r Restriction) DefaultCommand() store.Command {
	return store.Command{Method: store.MethodPut, Path: string(r), Val: byDefault}
}

// ApplyDefaults makes each port with a CA demand certificates if the cluster is new, as etcd 3 does.
// Any other cluster may have clients or members without a certificate. The member must have caught
// up. The caller records the returned restrictions before the member publishes its attributes.
func (g *Guard) ApplyDefaults() []Restriction {
	v := g.o.Member.View()
	if !isNew(v) {
		return nil
	}
	all := slices.DeleteFunc(g.ofCAs(), g.waives)
	g.inherited.Store(&all)
	return all
}

// isNew reports whether a cluster has never served. The members of a restored cluster have not
// started either, but that cluster has data.
func isNew(v *store.View) bool {
	hasData := v.V3 || HasV2Keys(v)
	return !hasData && !slices.ContainsFunc(v.Members(), store.Member.Started)
}

// ofCAs returns the restrictions that etcd 3 derives from this member's CA files.
func (g *Guard) ofCAs() (all []Restriction) {
	if g.o.ClientCAAlone {
		all = append(all, ClientCertificates)
	}
	if g.o.PeerCAAlone {
		all = append(all, PeerCertificates)
	}
	return all
}

// waives reports whether this member's flags ask for a port that demands no certificate.
func (g *Guard) waives(r Restriction) bool {
	return (r == ClientCertificates && g.o.ClientWaived) || (r == PeerCertificates && g.o.PeerWaived)
}

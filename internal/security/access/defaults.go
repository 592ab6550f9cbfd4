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

// ApplyDefaults notes which ports demand certificates for their CA alone, if the cluster is new. A
// cluster is new until one of its members has started, so a restored cluster is new too. The member
// must have caught up. The caller records the returned restrictions before the member publishes its
// attributes.
func (g *Guard) ApplyDefaults() []Restriction {
	v := g.o.Member.View()
	if slices.ContainsFunc(v.Members(), store.Member.Started) {
		return nil
	}
	// A restored cluster may have a restriction from etcd, which must not become one that flags can waive.
	all := slices.DeleteFunc(g.ofCAs(), func(r Restriction) bool { return g.waives(r) || g.Restricts(v, r) })
	g.inherited.Store(&all)
	return all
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

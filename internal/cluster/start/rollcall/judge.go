package rollcall

import (
	"fmt"
	"slices"
	"strings"

	"pando/internal/cluster/start/bootstrap"
	"pando/internal/network/admission"
	"pando/internal/network/peer"
)

// answers are the result of a roll call.
type answers struct {
	Self    peer.Identity
	Voters  []uint64
	Others  int // the number of the other members
	Replies []peer.Reply
	// Unreplicated is nil unless the only voter has yet to reach a replica.
	Unreplicated *bootstrap.Position
	// MayBeUnmounted says that most voters have not had another mark for as long as mountPatience.
	MayBeUnmounted bool
	// TokenAcceptedAt is the address of another cluster that accepts the token of --join.
	TokenAcceptedAt string
}

// refusal says why the member has to exit. Its directory may have the only copy, so no advice
// destroys it.
func (a answers) refusal(dir string) error {
	twins, refounded := a.twins(), a.refounded()
	switch stronger := slices.IndexFunc(twins, a.yieldsTo); {
	case len(refounded) > len(a.Voters)/2 && !a.MayBeUnmounted:
		return fmt.Errorf("most members have founded this cluster again, on empty disks or from a "+
			"backup: %s. %s may have the only copy of the earlier keys, and is kept as it is. If their "+
			"disks are only not mounted, mount them. Otherwise, to bring the keys back, stop those members, "+
			"run `pando recover` here, and `pando rejoin` on them (docs/reference/troubleshooting.md)",
			strings.Join(refounded, ", "), dir)
	case stronger >= 0:
		return fmt.Errorf("%s has the data of a member that is running at %s: one of the two is a copy, "+
			"so this one ends. Keep its data if both have taken writes. To move that member, stop it "+
			"first. To make this machine a further member, give it another name, and run `pando rejoin`", dir, twins[stronger].At)
	case a.TokenAcceptedAt != "":
		return fmt.Errorf("the token of --join is for the cluster at %s, but %s has the data of another "+
			"cluster. To join, run `pando rejoin` with that token. To stay in its "+
			"cluster, drop --join and give --data-dir", a.TokenAcceptedAt, dir)
	case len(twins) == 0 && a.ahead() != "":
		return fmt.Errorf("%s is an old copy: the member at %s has later writes, which this one would "+
			"drop. Keep the directory, which has any writes that the copy has accepted. "+
			"If the other members have a leader, run `pando rejoin`. Otherwise start the newer copy of this member. "+
			"Only if that copy is lost, and the others cannot elect a leader, run `pando recover` on the other member",
			dir, a.ahead())
	}
	return nil
}

// twins returns the other processes with this member's ID.
func (a answers) twins() (twins []peer.Sighting) {
	for _, r := range a.Replies {
		twins = append(append(twins, r.Sighting), r.Found...)
	}
	return slices.DeleteFunc(twins, func(s peer.Sighting) bool { return !a.Self.IsTwin(s.Identity) })
}

// yieldsTo reports whether this process has to end for a twin. Active and the indexes only grow,
// and Self was read after the twin had answered. So two twins never both yield on these grounds.
func (a answers) yieldsTo(twin peer.Sighting) bool {
	switch self := a.Self; {
	case slices.Contains(self.URLs, twin.At): // it cannot find this process, but raft ends it if its log is short
		return !self.Active || twin.Applied >= self.Applied
	case twin.Active != self.Active:
		return twin.Active
	case twin.Index != self.Index && !self.Active:
		return twin.Index > self.Index
	case twin.Applied != self.Applied:
		return twin.Applied > self.Applied
	case twin.Listed != self.Listed:
		return twin.Listed
	}
	return twin.Process < a.Self.Process
}

// refounded returns one URL for each voter that has answered with another mark.
func (a answers) refounded() (urls []string) {
	for _, id := range a.Voters {
		i := slices.IndexFunc(a.Replies, func(r peer.Reply) bool {
			return r.Member == id && r.Cluster == a.Self.Cluster && !a.Self.SameCluster(r.Identity)
		})
		if i >= 0 && id != a.Self.Member {
			urls = append(urls, a.Replies[i].At)
		}
	}
	return urls
}

func (a answers) fromPeer(r peer.Reply) bool {
	return !r.Starting && r.Member != a.Self.Member && a.Self.SameCluster(r.Identity)
}

// heard reports whether a peer could have told of a twin or of later writes, if there are peers.
func (a answers) heard() bool { return a.Others == 0 || slices.ContainsFunc(a.Replies, a.fromPeer) }

// ahead returns the URL of a member that has applied more than this one, the only voter, gave it.
func (a answers) ahead() string {
	for _, r := range a.Replies {
		if own := a.Unreplicated; own != nil && a.fromPeer(r) && (r.Index > own.Index || r.Applied > own.Entry) {
			return r.At
		}
	}
	return ""
}

// witnesses returns what the answers, and this member's own list, say about lost disks.
func (a answers) witnesses(own []peer.Member, routes map[uint64][]string) admission.RollCall {
	c := admission.RollCall{Self: witness(a.Self.Member, a.Self, own), Voters: a.Voters}
	for id, urls := range routes {
		i := slices.IndexFunc(a.Replies, func(r peer.Reply) bool { return a.fromPeer(r) && r.From(id, urls) })
		if i >= 0 {
			c.Peers = append(c.Peers, witness(id, a.Replies[i].Identity, a.Replies[i].Members))
		}
	}
	return c
}

// witness describes a member. etcd and releases before 1.2 give only their list, and no identity.
func witness(id uint64, who peer.Identity, members []peer.Member) admission.Witness {
	w := admission.Witness{ID: id, Blank: who.Blank}
	for _, m := range members {
		w.Listed = append(w.Listed, m.ID)
		if len(m.ClientURLs) > 0 || (m.Started() && who.Member != 0) { // etcd names founders that have not started
			w.Started = append(w.Started, m.ID)
		}
	}
	w.Followed = who.Mark != "" || len(w.Started) > 0
	return w
}

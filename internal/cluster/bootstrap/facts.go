package bootstrap

import (
	"slices"

	"pando/internal/cluster/enroll"
	"pando/internal/cluster/peer"
)

// Facts are what a start knows. What it has not found out yet is zero.
type Facts struct {
	Directory
	Flags
	Answers
}

// Contents is what a data directory holds, apart from certificates.
type Contents int

const (
	// Nothing is no log and no snapshot.
	Nothing Contents = iota
	// Backup waits to become a new cluster.
	Backup
	// Data is the files of a member or a proxy.
	Data
	// NoEntries is what remains of Nothing or Data when the log was opened and has no entry.
	NoEntries
)

// Directory is the data directory and its surroundings.
type Directory struct {
	Path, WALPath string
	Holds         Contents
	// LogFiles and SnapFiles say that the directories of the log and of the snapshots have files.
	LogFiles, SnapFiles bool
	// HalfRestored says that a restore into it is running, or was killed.
	HalfRestored bool
	// SetAside says that a repair has left old files in it.
	SetAside bool
	// Successor says that a repair has given the member an ID that has had no other log.
	Successor bool
	// Damage is nil unless the data has turned out to be unusable.
	Damage *Damage
	enroll.Traces
	// Neighbours are the default directories of other members next to a default directory, and
	// what has been moved aside from any. SelfManagedNeighbours are some of the former.
	Neighbours, SelfManagedNeighbours []string
	// OwnBackup and OtherBackup are the newest files in --backup-dir with and without this member's name.
	OwnBackup, OtherBackup string
}

// Damage is what stands in the way of a repair.
type Damage struct {
	Again    bool // within an hour of the last repair
	OnlyCopy bool // a comparison has left open whether the others have all of this member's keys
	NoRoom   error
}

// Flags are the settings that say how a member begins.
type Flags struct {
	SelfManaged bool
	Init, Token bool // --init, --join
	Existing    bool // --initial-cluster-state existing
	Discovery   bool
	Alone       bool   // --initial-cluster names no other member
	Force       bool   // --force-new-cluster acts at this start
	Repair      bool   // --repair, unless the peers have just said that it does not apply
	NoRepair    string // their reason, if they have
	HasPeers    bool   // the settings or an earlier run name a member that could repair this one
}

// Answers are what the peers have said.
type Answers struct {
	// Self is this member: by its log, or as the flags would make it.
	Self    peer.Identity
	Voters  []uint64
	Replies []peer.Reply
	// Dialled says that a member has connected to this process under its ID.
	Dialled bool
	// Connected says that the member takes part in raft already.
	Connected bool
	// Blank says that the member has applied no entry of any leader.
	Blank bool
	// Others is the number of the other members.
	Others int
	// Unreplicated is the result of Start.Unreplicated for the only voter, and otherwise nil.
	Unreplicated *Position
	// Listing is the answer for Flags.Existing.
	Listing *Listing
	// TokenAcceptedAt is the address of another cluster that accepts the token of --join.
	TokenAcceptedAt string
}

// Listing is how a cluster lists a member that is about to join it.
type Listing struct {
	Unanswered error       // no listed member has answered
	Member     peer.Member // the one with this member's peer URLs; its ID is 0 if there is none
	Differs    error       // how --initial-cluster differs from the cluster
}

// Twins returns the other processes with this member's ID.
func (a Answers) Twins() (twins []peer.Sighting) {
	for _, r := range a.Replies {
		twins = append(append(twins, r.Sighting), r.Found...)
	}
	return slices.DeleteFunc(twins, func(s peer.Sighting) bool { return !a.Self.IsTwin(s.Identity) })
}

// yieldsTo reports whether this process has to end for a twin. Active and the indexes only grow,
// and Self was read after the twin had answered. So two twins never both yield on these grounds.
func (a Answers) yieldsTo(twin peer.Sighting) bool {
	switch self := a.Self; {
	case twin.Process == "": // an earlier release never yields
		return true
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
func (a Answers) refounded() (urls []string) {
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

// unheard reports whether no member could have told of a twin or of later writes.
func (a Answers) unheard() bool {
	other := func(r peer.Reply) bool {
		return !r.Starting && r.Member != a.Self.Member && a.Self.SameCluster(r.Identity)
	}
	return !a.Dialled && !slices.ContainsFunc(a.Replies, other) && a.Others > 0
}

// ahead returns the URL of a member that has applied more than this one, the only voter, gave it.
func (a Answers) ahead() string {
	for _, r := range a.Replies {
		if a.Unreplicated != nil && r.Member != a.Self.Member && a.Self.SameCluster(r.Identity) && a.Unreplicated.before(r.Identity) {
			return r.At
		}
	}
	return ""
}

// Forgetful reports whether this member is blank although its cluster has seen it run. It may have
// acknowledged writes that only one other member has, so its vote could elect a member without them.
// That does not matter if all others answer, and only one of them has data.
func (a Answers) Forgetful() bool {
	ran, answered, marked := false, map[uint64]bool{}, map[uint64]bool{}
	for _, r := range a.Replies {
		if r.Member == 0 || r.Member == a.Self.Member || !a.Self.SameCluster(r.Identity) {
			continue
		}
		if answered[r.Member] = true; r.Mark != "" {
			marked[r.Member] = true
			ran = ran || slices.ContainsFunc(r.Members, func(m peer.Member) bool { return m.ID == a.Self.Member && m.Started() })
		}
	}
	return a.Blank && ran && (len(answered) < a.Others || len(marked) > 1)
}

// earlierLife looks in the peers' lists for a member that is about to found a cluster. ran is the ID
// under which it has run. addedAgain says that its cluster waits for it under a new ID.
func (a Answers) earlierLife() (ran uint64, addedAgain bool) {
	for _, r := range a.Replies {
		for _, m := range r.Members {
			sameURLs := r.Cluster == a.Self.Cluster && slices.Equal(sorted(m.PeerURLs), sorted(a.Self.URLs))
			switch sameID := m.ID == a.Self.Member; {
			case (sameID || sameURLs) && len(m.ClientURLs) > 0:
				ran = m.ID
			case !sameID && sameURLs && !m.Started():
				addedAgain = true
			}
		}
	}
	return ran, addedAgain
}

func sorted(urls []string) []string { return slices.Sorted(slices.Values(urls)) }

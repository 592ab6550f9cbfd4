package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"

	"pando/config"
	"pando/internal/backup/autobackup"
	"pando/internal/host/datadir"
	"pando/internal/network/peer"
	"pando/raft/recovery"
	"pando/raft/wal"
)

// This file decides whether an empty cluster may begin. Such a cluster looks healthy, and tells its
// clients that their keys do not exist. So each way of founding passes the same gate, signs.refusal,
// after a bucket has shown no backups (bucket.go).

// ErrAwaitPeers says that a lone founder may run, but must not serve keys. Only a running member can
// be called by its earlier cluster, and then be repaired.
var ErrAwaitPeers = errors.New("this member serves no keys, and waits for a call from its cluster")

// founder is a member that is about to begin an empty cluster.
type founder struct {
	dir         string
	selfManaged bool
	alone       bool   // it lists no other founder
	repair      bool   // a call from its earlier cluster would lead to a repair
	noRepair    string // see Prepare
}

// signs speak against a new, empty cluster. Each is "" if there is none.
type signs struct {
	ownData   string // the directories of neighbours that have this member's data
	rival     string // a listed founder that serves another cluster
	ownBackup string // the newest scheduled backup of this member
}

// refusal returns nil, ErrAwaitPeers, or why the founder exits. The sign that leads to the newest data
// comes first.
func (s signs) refusal(f founder) error {
	begins := "a new, empty cluster would begin in " + f.dir + ", but "
	switch {
	case s.ownData != "":
		return errors.New(begins + s.ownData + " has a member's data. " + f.besideData())
	case s.rival != "":
		return errors.New(begins + s.rival + " already serves another cluster. " + f.besideRival())
	case s.ownBackup == "":
		return nil
	case f.alone && f.repair && !f.selfManaged: // a new CA would keep the callers out
		return fmt.Errorf("%w, because it has had data: its last scheduled backup is %s. If the data is "+
			"elsewhere, mount its disk or name it with --data-dir. If no cluster is left, stop this member, "+
			"and `pando recover` that backup, or a later one of your own. To begin anew, "+
			"move the backups away, and restart", ErrAwaitPeers, s.ownBackup)
	}
	return fmt.Errorf("%sthis member has had data: its last scheduled backup is %s. If the data is "+
		"elsewhere, mount its disk or name it with --data-dir. If the cluster still runs, run `pando rejoin`. Otherwise "+
		"`pando recover` that backup, or a later one of your own. To begin anew, move the backups away",
		begins, s.ownBackup)
}

func (f founder) besideData() string {
	if f.selfManaged {
		return "Name the directory that you mean with --data-dir, or add a member with --join TOKEN"
	}
	return "That member has the same ID, and so is probably this one under another name. " +
		"Name the directory that you mean with --data-dir"
}

func (f founder) besideRival() string {
	return "To join that cluster, run `pando member add` there, and start this member with the flags that " +
		"it prints. " + repairAdvice(f.noRepair, "If this member has lost its disk, start it with --repair") +
		". To begin anew, first stop the members of that cluster"
}

func (s *Start) founder(alone bool) founder {
	cfg := s.Config
	return founder{
		dir: cfg.DataDir, selfManaged: cfg.SelfManaged(), alone: alone, noRepair: s.noRepair,
		repair: cfg.Repair && !cfg.ForceNewCluster,
	}
}

// mayFound returns nil if the member may write the first log of a cluster. rival is that of signs.
func (s *Start) mayFound(boot recovery.Bootstrap, rival string) error {
	seen := signs{ownData: s.ownData(boot.MemberID), rival: rival, ownBackup: s.ownBackup()}
	err := seen.refusal(s.founder(len(boot.Members) == 1))
	if errors.Is(err, ErrAwaitPeers) { // MayServeAlone holds the member back
		return nil
	}
	return err
}

// mayRegister asks the gate before a discovery service has named the other founders.
func (s *Start) mayRegister() error {
	return signs{ownBackup: s.ownBackup()}.refusal(s.founder(false))
}

// MayServeAlone asks the gate for a lone founder that has a log, but has never served keys. So a
// restart does not end the wait for its peers. It returns nil for any other member.
func (s *Start) MayServeAlone() error {
	if !s.Mark.FoundedAlone() {
		return nil
	}
	return signs{ownBackup: s.ownBackup()}.refusal(s.founder(true))
}

func (s *Start) ownBackup() string {
	own, _ := autobackup.Newest(s.Config.Backups.Dir, s.Config.Name)
	return own
}

// ownData names the neighbours whose log belongs to the given member. The IDs of a self-managed member
// are random, so any self-managed neighbour counts for it.
func (s *Start) ownData(member uint64) string {
	cfg := s.Config
	isForeign := func(dir string) bool {
		if cfg.SelfManaged() {
			return !datadir.IsSelfManaged(dir)
		}
		owner, _, _ := wal.Owner(s.disk, datadir.InMember(dir, datadir.WAL)) // an unreadable log has no owner
		return owner.NodeID != member || sharesDefaultID(cfg)
	}
	return strings.Join(slices.DeleteFunc(neighbours(cfg), isForeign), " or ")
}

// sharesDefaultID reports whether the system chooses the peer port. All such servers advertise the
// default URLs, and so have the same ID.
func sharesDefaultID(cfg *config.Config) bool {
	anyPort := func(l config.Listen) bool { return strings.HasSuffix(l.Address, ":0") }
	return !cfg.PeerURLsAreGiven() && slices.ContainsFunc(cfg.ListenPeer, anyPort)
}

// neighbours returns the default directories of other members next to a default directory.
func neighbours(cfg *config.Config) []string {
	if !cfg.DataDirIsDefault() {
		return nil
	}
	return datadir.Neighbours(cfg.DataDir)
}

// rivalAmong returns the peer URL of a founder that has served in another cluster than the given one,
// or "". A stranger at a founder's address lists neither that founder's name nor its peer URLs.
func rivalAmong(founders []config.Member, cluster uint64, replies []peer.Reply) string {
	for _, f := range founders {
		hasServed := func(m peer.Member) bool {
			return len(m.ClientURLs) > 0 && (m.Name == f.Name || m.IsAt(f.PeerURLs))
		}
		for _, r := range replies {
			if r.Cluster == cluster || !slices.Contains(f.PeerURLs, r.At) {
				continue
			}
			if slices.ContainsFunc(r.Members, hasServed) {
				return r.At
			}
		}
	}
	return ""
}

// warnOfOtherData names data that the operator may have meant, when a single server begins empty.
// Nothing shows that the data is this member's, so the gate lets the server pass.
func (s *Start) warnOfOtherData() {
	cfg := s.Config
	if len(cfg.InitialCluster) != 1 || cmp.Or(cfg.Discovery.URL, cfg.Discovery.SRV) != "" {
		return
	}
	own, other := autobackup.Newest(cfg.Backups.Dir, cfg.Name)
	nearby := append(neighbours(cfg), datadir.MovedAside(cfg.DataDir)...)
	switch begins := "a new, empty cluster begins in " + cfg.DataDir + ", although "; {
	case own != "": // the member waits, and says why
	case other != "":
		s.log.Warn(begins + other + " is a backup of an earlier one: " +
			"stop it, and `pando recover` that file, or a later backup of your own")
	case len(nearby) > 0:
		s.log.Warn(begins + strings.Join(nearby, " or ") + " has a member's data: " +
			"to go on with that, name it with --data-dir")
	}
}

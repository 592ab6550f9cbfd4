package bootstrap

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"pando/internal/cluster/enroll"
	"pando/internal/cluster/repair"
	"pando/internal/host/datadir"
	"pando/raft"
)

// Action is what a member does next.
type Action string

// The actions.
const (
	Resume Action = "resume" // as the member that the directory holds
	Found  Action = "found"  // a new cluster
	Join   Action = "join"   // a cluster that exists
	Repair Action = "repair" // ask the others for a new place, or for leave to found a cluster
	Wait   Action = "wait"   // and ask the peers again
	Refuse Action = "refuse" // end, and keep the data
)

// Decision is an action and its reason.
type Decision struct {
	Action Action
	Reason string
	// Warning names data that the operator may have meant, or is "".
	Warning string
}

// Err is what ends the start, or nil if it goes on.
func (d Decision) Err() error {
	switch d.Action {
	case Refuse:
		return errors.New(d.Reason)
	case Repair:
		return repair.ErrEmpty
	}
	return nil
}

func (a Action) because(format string, args ...any) Decision {
	return Decision{Action: a, Reason: fmt.Sprintf(format, args...)}
}

// Decide says what a member does. The first case that holds counts. No reason advises deleting
// anything: the directory may have the only copy.
func Decide(f Facts) Decision {
	switch {
	case f.Damage != nil:
		return withDamage(f)
	case f.Holds == Data:
		return withData(f)
	case f.Holds == Backup:
		return withBackup(f)
	case f.HalfRestored && !f.Token && !f.Existing:
		return Refuse.because("a restore into %s has not finished, so the cluster would be empty: run `pando restore` again", f.Path)
	case f.Successor:
		return Join.because("the cluster has given this member a new ID")
	case f.Repair && f.HasPeers && !(f.Admitted && f.LogFiles):
		return Repair.because("the directory is empty")
	case f.SetAside && !f.Token && !f.Admitted && !f.Existing:
		return Refuse.because("%s has no member, but the files of an earlier one in %s. Move them away to begin a new cluster. %s",
			f.Path, datadir.SetAside, f.aboutRepair("Start with --repair to come back into the old one"))
	case f.SelfManaged && f.Holds == NoEntries:
		return enrolledWithoutEntries(f)
	case f.SelfManaged:
		return notEnrolled(f)
	case f.Existing:
		return joining(f)
	}
	return founder(f)
}

// aboutRepair returns the advice to use --repair, or why that has not helped.
func (f Flags) aboutRepair(advice string) string {
	if f.NoRepair != "" {
		return "--repair does not apply: " + f.NoRepair
	}
	return advice
}

// withDamage gives reasons that follow the message about the damage.
func withDamage(f Facts) Decision {
	const not = "--repair does not apply: "
	switch {
	case !f.Repair:
		return Refuse.because("With --repair, a member of a healthy cluster replaces itself")
	case f.Force:
		return Refuse.because(not + "--force-new-cluster needs this member's own data")
	case !f.HasPeers:
		return Refuse.because(not + "no other member is known")
	case f.Damage.OnlyCopy:
		return Refuse.because(not + "this member may have the only copy of some keys")
	case f.Damage.Again:
		return Refuse.because(not+"this member was repaired less than an hour ago, so replace the disk. To try this one again, "+
			"move %s away", filepath.Join(f.Path, datadir.SetAside))
	case f.Damage.NoRoom != nil:
		return Refuse.because(not+"%v", f.Damage.NoRoom)
	}
	return Repair.because("the data is damaged")
}

func withData(f Facts) Decision {
	twins, refounded := f.Twins(), f.refounded()
	switch stronger := slices.IndexFunc(twins, f.yieldsTo); {
	case f.Token && !f.HasCA:
		return Refuse.because("%s has the data of a cluster that was not made with --init or --join. To join, move it aside "+
			"and start again. If only %s is lost, copy ca.crt and ca.key there from another member", f.Path, enroll.DirOf(f.Path))
	case f.SelfManaged && !f.HasCA && !(f.Restored && f.Init):
		return Refuse.because("%s has the data of a cluster that was not made with --init or --join, so these flags are refused. "+
			"Start it as before, or give an empty --data-dir. To move its keys, `pando restore` it into an empty directory "+
			"and start that with --init. If only %s is lost, copy ca.crt and ca.key there from another member", f.Path, enroll.DirOf(f.Path))
	case f.Force:
		return Resume.because("--force-new-cluster overrules the other members")
	case len(refounded) > len(f.Voters)/2:
		return Refuse.because("most members have founded this cluster again, on empty disks or from a backup: %s. "+
			"%s may have the only copy of the earlier keys, and is kept as it is. To bring them back, stop those members, "+
			"start this one with --force-new-cluster, and add them again (docs/troubleshooting.md)", strings.Join(refounded, ", "), f.Path)
	case stronger >= 0:
		return Refuse.because("%s has the data of a member that is running at %s: one of the two is a copy, so this one ends. "+
			"Keep its data if both have taken writes. "+
			"To move that member, stop it first. To make this machine a further member, move the directory aside "+
			"and join under another name", f.Path, twins[stronger].At)
	case f.TokenAcceptedAt != "":
		return Refuse.because("the token of --join is for the cluster at %s, but %s has the data of another cluster. "+
			"To join, move that directory aside and start on an empty one. To stay in its cluster, drop --join and give --data-dir",
			f.TokenAcceptedAt, f.Path)
	case len(twins) > 0:
		return Wait.because("a copy of this member runs at %s, and has to end", twins[0].At)
	case !f.SelfManaged && f.Forgetful():
		return Wait.because("this member has run before, and its data is gone: it does not vote, because that could lose " +
			"acknowledged writes. Start the other members. If too few have data, start the newest with --force-new-cluster")
	case !f.SelfManaged || f.Connected:
	case f.unheard():
		return Wait.because("no other member answers yet")
	case f.ahead() != "":
		return Refuse.because("%s is an old copy: the member at %s has later writes, which this one would drop. "+
			"Start the newer copy of this member. If that is lost, start the other member with --force-new-cluster", f.Path, f.ahead())
	}
	return Resume.because("the directory has a member's data")
}

func withBackup(f Facts) Decision {
	switch {
	case f.Token:
		return Refuse.because("%s has a restored backup, which becomes a new cluster: start this member with --init, "+
			"and the others with --join on empty directories", f.Path)
	case f.Existing || f.Discovery:
		return Refuse.because("%v: %s waits to become a new cluster, whose members --initial-cluster has to name: "+
			"move it away to join another one", raft.ErrDataDir, filepath.Join(f.Path, datadir.PendingBackup))
	}
	return Found.because("the directory has a restored backup")
}

// notEnrolled decides about a self-managed member without a log.
func notEnrolled(f Facts) Decision {
	switch pki := enroll.DirOf(f.Path); {
	case f.Token:
		return Join.because("--join has a token")
	case f.Begun:
		return Refuse.because("%s has a member's certificates, but its data is gone. To come back into its cluster, start it with "+
			"--join TOKEN in place of --init. To begin a new, empty cluster, move %s away", f.Path, pki)
	case f.Admitted && f.Init:
		return Refuse.because("this member has begun to join a cluster: start it with --join, or move %s away to begin a new one", pki)
	case f.Admitted:
		return Join.because("an earlier start was admitted")
	case len(f.SelfManagedNeighbours) > 0:
		return Refuse.because("--init would begin a new, empty cluster in %s, next to the data of a member in %s. "+
			"Name the directory that you mean with --data-dir, or add a member with --join TOKEN",
			f.Path, strings.Join(f.SelfManagedNeighbours, " and "))
	case f.OwnBackup != "":
		return Refuse.because("--init would begin a new, empty cluster in %s, but this member has had data: its last scheduled backup is %s. "+
			"If the data is elsewhere, mount its disk or name it with --data-dir. If the cluster still runs, start with --join TOKEN. "+
			"Otherwise `pando restore` that backup, or a later one of your own. To begin anew, move the backups away", f.Path, f.OwnBackup)
	}
	return Decision{Found, "--init has an empty directory", overlooked(f)}
}

// enrolledWithoutEntries refuses a member that has lost a log, and so may have promised what it no
// longer knows. A log that a crash has left without entries is not lost.
func enrolledWithoutEntries(f Facts) Decision {
	// A joiner may have parts of its first snapshot. Any other member with such files has had entries.
	switch cutShort := f.LogFiles && (f.Admitted || !f.SnapFiles); {
	case f.Begun && !cutShort, f.Token && !f.Admitted:
		return Refuse.because("this member's log is missing from %s. If it is lost and the cluster still runs, "+
			"move %s aside and start with --join TOKEN", f.WALPath, f.Path)
	case f.Admitted:
		return Join.because("the cluster has admitted this member")
	}
	return Found.because("--init has an empty directory")
}

// joining decides about --initial-cluster-state existing. Scripts look for etcd's words in the reasons.
func joining(f Facts) Decision {
	switch l := f.Listing; {
	case l == nil:
	case l.Unanswered != nil:
		return Refuse.because("cannot fetch cluster info from peer urls: could not retrieve cluster information from the given urls: %v",
			l.Unanswered)
	case l.Differs == nil:
	case l.Member.ID == 0:
		return Refuse.because("error validating peerURLs: %v. Add this member first, with the peer URLs that it advertises", l.Differs)
	case l.Member.Started():
		return Refuse.because("error validating peerURLs: %v. Member %x has run at these peer URLs before: "+
			"remove it from the cluster and add it again. %s", l.Differs, l.Member.ID, f.aboutRepair("--repair does all that"))
	default:
		return Join.because("--initial-cluster is out of date: taking the list of members from the cluster")
	}
	return Join.because("--initial-cluster-state is existing")
}

// founder decides about --initial-cluster-state new. Silence is consent, as etcd's scripts expect.
// The mark of the founding protects the data of a silent member.
func founder(f Facts) Decision {
	switch ran, addedAgain := f.earlierLife(); {
	case addedAgain: // first, because a member that lags may still list the old one
		return Join.because("this member was removed and added again: joining as with --initial-cluster-state existing")
	case ran != 0:
		return Refuse.because("member %x has already been bootstrapped: its data directory is gone, but the others know it. "+
			"Remove it from the cluster, add it again, and start it with --initial-cluster-state existing. %s",
			ran, f.aboutRepair("--repair does all that"))
	}
	return Decision{Found, "the directory is empty, and no other member knows this one", overlooked(f)}
}

// overlooked is the Warning of a member that founds an empty cluster.
func overlooked(f Facts) string {
	const begins = "a new, empty cluster begins in %s, although %s"
	switch {
	case f.OwnBackup != "" || f.OtherBackup != "" && f.Alone:
		return fmt.Sprintf(begins+" is a backup of an earlier one: `pando restore` that file, or a later backup of your own",
			f.Path, cmp.Or(f.OwnBackup, f.OtherBackup))
	case len(f.Neighbours) > 0 && f.Alone:
		return fmt.Sprintf(begins+" has a member's data: to go on with that, name it with --data-dir",
			f.Path, strings.Join(f.Neighbours, " or "))
	}
	return ""
}

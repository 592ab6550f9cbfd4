package migrate

import (
	"fmt"
	"slices"
	"strings"

	"go.uber.org/zap/zapcore"

	"pando/internal/cluster/etcd3"
	"pando/internal/compat"
)

// The next steps.
const (
	nextFix      = "remove the obstacles above, and run `pando migrate check` again"
	nextStatus   = "pando migrate status"
	nextAsk      = "pando migrate check --endpoints URL    # at a running member, to learn the patch levels. If none runs, start pando on all with etcd's flags"
	nextInside   = "pando migrate check --endpoints URL    # in the members' network, or with a URL for each member. Start the members that are down"
	nextExchange = `replace one member, as "Move a running cluster" in migration.md shows, and then run pando migrate status`
	orLearner    = "    # or first try Pando on a spare machine: ETCDCTL_API=3 etcdctl member add pando1 --learner --peer-urls=PEER-URL"
	nextSilent   = "start pando on %s with etcd's flags, and wait for /health    # only then stop etcd on another member"
	nextStop     = "systemctl stop etcd    # on all members, the leader first; copy their data directories, then start pando on each with the same flags"
	nextRestart  = "systemctl stop etcd    # a single server moves in one restart: copy its data directory, then start pando with the same flags"
)

// Judge says how the cluster can move.
func Judge(f Facts) Report {
	r := Report{ClusterVersion: f.ClusterVersion, Reasons: []string{}, Differences: differences(f)}
	r.Members = append([]Member{}, f.Members...) // a list in JSON, never null
	obstacles := f.Obstacles
	if f.Config != nil && f.Config.APIs.V2InV3 != "" && !f.Config.APIs.V2Off {
		obstacles = append(obstacles, "Pando does not serve v2 keys from v3's key space (--experimental-enable-v2v3)")
	}
	switch version := f.ClusterVersion; {
	case len(obstacles) > 0:
		r.Move, r.Reasons, r.Next = Impossible, obstacles, nextFix
	case slices.ContainsFunc(f.Members, func(m Member) bool { return m.Pando }):
		r.Move, r.Next = Begun, nextStatus
	case strings.HasPrefix(version, "2.3."):
		r.Move, r.Next = Live, nextExchange
	case etcd3.OldestLive[compat.Minor(version)] != "":
		judgeEtcd3(f, &r)
	case version == "":
		r.Move, r.Next = Stopped, nextStop
		r.Reasons = append(r.Reasons, "the cluster has no version yet")
	default:
		r.Move, r.Next = Stopped, nextStop
		r.Reasons = append(r.Reasons, "Pando runs in one cluster with etcd 2.3 and 3.2 to 3.5, and with no other version")
	}
	if r.Move == Live || r.Move == Begun {
		judgeSilentMembers(f, &r)
	}
	return r
}

// judgeSilentMembers puts a member that is down first in a live move. If the silent members may only be
// out of the caller's reach, it withdraws the verdict, because their versions may forbid a live move.
func judgeSilentMembers(f Facts, r *Report) {
	var silent []string
	for _, m := range f.Members {
		if f.Running && !m.Pando && m.Version == "" {
			silent = append(silent, m.Name)
		}
	}
	switch {
	case len(silent) == 0:
	case f.Outside || len(silent) > len(f.Members)/2:
		r.Reasons = []string{"could not ask " + Enumerate(silent) + ". The advertised client URLs may not be reachable from here"}
		if r.Move == Live {
			r.Move, r.Next = Unknown, nextInside
		}
	default:
		for _, name := range silent {
			r.Reasons = append(r.Reasons, "member "+name+" does not answer. If it is down, replace it first, "+
				"because stopping another member could cost the quorum. If it is gone for good, remove it")
		}
		r.Next = fmt.Sprintf(nextSilent, Enumerate(silent))
	}
}

// Enumerate joins names as a sentence does: "a, b and c".
func Enumerate(names []string) string {
	last := len(names) - 1
	if last < 1 {
		return strings.Join(names, "")
	}
	return strings.Join(names[:last], ", ") + " and " + names[last]
}

// judgeEtcd3 is Judge for the versions that Pando can run beside.
func judgeEtcd3(f Facts, r *Report) {
	old := compat.IsOldEtcd(f.ClusterVersion)
	r.Reasons = append(r.Reasons, whyNotLive(f)...)
	switch {
	case len(r.Reasons) > 0:
		r.Move, r.Next = Stopped, nextStop
		return
	case len(f.Members) == 1:
		r.Move, r.Next = Live, nextRestart
		return
	case f.Running && old:
		r.Move, r.Next = Live, nextExchange
	case f.Running:
		r.Move, r.Next = Live, nextExchange+orLearner
	case strings.HasPrefix(f.ClusterVersion, "3.3."): // the patch level does not matter
		r.Move, r.Next = Live, nextExchange
	case f.V3Auth:
		r.Move, r.Next = Live, nextAsk
		r.Reasons = append(r.Reasons, "only if every member runs at least etcd 3.4.44 or 3.5.30, because v3 authentication is on")
	default:
		r.Move, r.Next = Live, nextAsk
		r.Reasons = append(r.Reasons, "only if every member runs at least etcd "+etcd3.OldestLive[compat.Minor(f.ClusterVersion)])
	}
	if f.LeasesUnknown {
		r.Reasons = append(r.Reasons, "only if there is no v3 lease. This etcd cannot list its leases: add --data-dir to check that")
	}
	limit := "serves the v2 API only with --enable-v2"
	if old {
		limit = "refuses v3 writes"
	}
	r.Differences = append(r.Differences, "until `pando migrate finish`, Pando "+limit+", and shares no directory")
}

// whyNotLive lists the reasons for which a starting member would refuse to run beside these etcds.
func whyNotLive(f Facts) (reasons []string) {
	if f.Config != nil && f.Config.V3.LeaseCheckpoints {
		reasons = append(reasons, etcd3.ErrCheckpoints.Error())
	}
	old := compat.IsOldEtcd(f.ClusterVersion)
	inUse := etcd3.V3Use{Keys: f.V3Keys, Leases: f.V3Leases, Auth: f.V3Auth}.Refusal()
	if old && inUse != nil {
		reasons = append(reasons, inUse.Error())
	}
	for _, m := range f.Members {
		var err error
		switch {
		case !f.Running, m.Version == "":
		case etcd3.Refusal(m.Version, f.ClusterVersion) != nil:
			err = etcd3.Refusal(m.Version, f.ClusterVersion)
		case f.V3Auth && !old && !etcd3.ChecksRights(m.Version):
			err = fmt.Errorf("%w. A learner may join to try Pando", etcd3.ErrRights)
		}
		if err != nil {
			reasons = append(reasons, fmt.Sprintf("member %s runs etcd %s: %v", m.Name, m.Version, err))
		}
	}
	return reasons
}

// differences lists what Pando would do differently with this configuration and data.
func differences(f Facts) []string {
	all := []string{}
	etcd3 := strings.HasPrefix(f.ClusterVersion, "3.")
	if etcd3 && (f.Config == nil || f.Config.V3.KeepByDefault) {
		all = append(all, "after the move, v3's history is compacted after an hour once the database is large, unless --auto-compaction-retention says otherwise")
	}
	decided := f.Config != nil && (f.Config.APIs.V2On || f.Config.APIs.V2Off)
	if etcd3 && !compat.IsOldEtcd(f.ClusterVersion) && !decided && (!f.V3Auth || f.V2Keys) {
		all = append(all, "after the move, the v2 API is served, and v3's passwords do not guard its keys; --enable-v2=false turns it off")
	}
	if f.Config == nil {
		return all
	}
	for _, note := range f.Config.Notes {
		if note.Level >= zapcore.WarnLevel {
			all = append(all, note.Text)
		}
	}
	return all
}

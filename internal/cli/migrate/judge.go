package migrate

import (
	"fmt"
	"net/url"
	"slices"
	"strings"

	"github.com/dustin/go-humanize/english"

	"pando/internal/cluster/etcd3"
	"pando/store/compat"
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
	nextStop     = `replace all members together, as "A stopped move" in migration.md shows`
	nextRestart  = `move the server in one restart, as "Replace a single server" in migration.md shows`
)

// Judge says how the cluster can move.
func Judge(f Facts) Report {
	r := Report{ClusterVersion: f.ClusterVersion, Reasons: []string{}, Differences: differences(f), Verdict: judgeSettings(f)}
	r.Members = append([]Member{}, f.Members...) // a list in JSON, never null
	if f.begun() && f.Running {                  // Pando's /version says nothing about the etcd that it has replaced
		r.ClusterVersion, r.Differences = "", []string{}
	}
	r.Differences = append(r.Differences, warnings(f.Config)...)
	r.Differences = append(r.Differences, proxyWarnings(f.Members)...)
	switch version := f.ClusterVersion; {
	case len(r.Obstacles) > 0:
		r.Move = Impossible
	case f.begun():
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
	judgeMembers(f, &r)
	for _, o := range r.Obstacles {
		r.Reasons = append(r.Reasons, o.String())
	}
	return r
}

// begun reports whether a member runs Pando already.
func (f *Facts) begun() bool {
	return slices.ContainsFunc(f.Members, func(m Member) bool { return m.Pando })
}

// judgeSettings returns the obstacles to any kind of move.
func judgeSettings(f Facts) Verdict {
	v := NewVerdict()
	v.Obstacles, v.Unchecked = append(v.Obstacles, f.Obstacles...), append(v.Unchecked, f.Unchecked...)
	if f.Config != nil && f.Config.APIs.V2InV3 != "" && !f.Config.APIs.V2Off {
		v.Add(f.Self().Name, "keeps v2 keys in v3's key space (--experimental-enable-v2v3), where Pando does not serve them",
			"Export those keys, remove the flag, and import the keys after the move")
	}
	if f.Config != nil && f.Config.ForceNewCluster && len(f.Members) != 1 {
		v.Add(f.Self().Name, "has --force-new-cluster, so its next start would remove all other members",
			"Remove that setting")
	}
	for _, c := range f.contradictions() {
		v.Add(f.Self().Name, c.Problem, c.Remedy)
	}
	for _, m := range f.Members {
		for _, text := range m.PeerURLs {
			if _, err := url.Parse(text); err != nil && len(f.Members) > 1 {
				v.Add(m.Name, "has a peer URL that Pando cannot read: "+err.Error(), "Correct it with `etcdctl member update`")
			}
		}
	}
	return v
}

// judgeMembers adds the members that are not ready. A live move may begin at a member that is down. If the
// silent members may only be out of the caller's reach, there is no verdict, because their versions may
// forbid a live move.
func judgeMembers(f Facts, r *Report) {
	var silent []string
	for _, m := range f.Members {
		if m.Unreached != nil {
			silent = append(silent, m.Name)
		}
	}
	outOfReach := len(silent) > len(f.Members)/2 || (len(silent) > 0 && f.Outside)
	excused := outOfReach && r.Move == Stopped // a stopped move needs no quorum, and each member gets its own check
	for _, m := range f.Members {
		if m.Unreached != nil && excused {
			r.Unchecked = append(r.Unchecked, "the health of "+m.Name+": "+m.Unreached.Error())
			continue
		}
		m.Silent = m.Unreached != nil && !outOfReach
		r.AddMember(m.Name, m.Condition)
	}
	switch {
	case len(r.Obstacles) == 0:
	case outOfReach && r.Move == Live:
		r.Move, r.Reasons, r.Next = Unknown, nil, nextInside
	case outOfReach, r.Move == Stopped, len(r.Obstacles) > len(silent):
		r.Next = nextFix
	default:
		r.Next = fmt.Sprintf(nextSilent, english.WordSeries(silent, "and"))
	}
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
	case f.Running && old, strings.HasPrefix(f.ClusterVersion, "3.3."): // in 3.3 the patch level does not matter
		r.Move, r.Next = Live, nextExchange
	case f.Running:
		r.Move, r.Next = Live, nextExchange+orLearner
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

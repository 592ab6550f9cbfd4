package rollcall

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"go.uber.org/zap"

	"pando/config"
	"pando/internal/logging"
	"pando/internal/network/peer"
	"pando/raft"
	"pando/store"
)

const (
	// repeatAfter is the time between two equal warnings.
	repeatAfter = time.Minute
	// unreachableAfter is how long calls back have to fail before the log says so.
	unreachableAfter = 4 * time.Second
	// startPatience is how long a member that has just started waits for the others without a warning.
	startPatience = time.Minute
)

// report writes the findings of roll calls into the log. Monitor.Run owns it.
type report struct {
	log         *zap.Logger
	said        map[string]time.Time // the warnings of the last repeatAfter
	unreachable time.Time            // since when; zero if the last call back has succeeded
	noQuorum    string
	calmUntil   time.Time // the end of startPatience; zero once there has been a leader
	member      Member
}

// warn reports whether the warning was due.
func (r *report) warn(text string, fields ...zap.Field) bool {
	maps.DeleteFunc(r.said, func(_ string, at time.Time) bool { return time.Since(at) >= repeatAfter })
	if _, said := r.said[text]; said {
		return false
	}
	r.said[text] = time.Now()
	r.log.Warn(text, fields...)
	return true
}

func (r *report) missingAddress(host string) {
	if host != "" {
		r.warn("this machine has neither the member's address " + host + " nor a default route: the member keeps " +
			"that address until it has one of the two. --initial-advertise-peer-urls sets another")
	}
}

func (r *report) doubtsReach() bool { return !r.unreachable.IsZero() }

func (r *report) reachable(reached bool, urls []string, cfg *config.Config) {
	switch {
	case reached:
		r.unreachable = time.Time{}
	case r.unreachable.IsZero():
		r.unreachable = time.Now()
	case time.Since(r.unreachable) >= unreachableAfter:
		fix := "register this member's new peer URL with `pando member update`"
		if cfg.SelfManaged() {
			fix = "advertise a peer URL that leads here"
		}
		r.warn("the other members cannot reach this one at " + strings.Join(urls, ",") + ", although it reaches them: " +
			"open that port in the firewall, or " + fix)
	}
}

// otherCluster reports whether the warning was due.
func (r *report) otherCluster(other peer.Reply, self peer.Identity, cfg *config.Config) bool {
	what := "cluster " + raft.FormatID(other.Cluster)
	if other.Cluster == self.Cluster {
		what = "another founding of this cluster, with another mark"
	}
	text := fmt.Sprintf("%s answers as a member of %s, and is ignored: its data is not that in %s", other.At, what, cfg.DataDir)
	advice := zap.Skip()
	if self.Blank && hasRunIn(other, cfg.Name, cfg.AdvertisePeer) { // the flags do not give the IDs of a restored or grown cluster
		text += ". This member has run in that cluster"
		advice = logging.Advice("To rejoin it, stop this member, and run `pando rejoin`")
	} else if other.Cluster != self.Cluster && !cfg.SelfManaged() {
		text += ". New or restored members all need the same --initial-cluster and --initial-cluster-token"
	}
	return r.warn(text+" (docs/reference/troubleshooting.md)", advice)
}

// quorum explains why there is no leader, unless most voters have answered. If this member is behind,
// the voters may be others by now.
func (r *report) quorum(view *store.View, routes map[uint64][]string, a answers, missingAddress string, behind bool) {
	var missing []string
	for _, id := range a.Voters {
		replied := func(r peer.Reply) bool { return r.From(id, routes[id]) && a.Self.SameCluster(r.Identity) }
		if m, _ := view.Member(id); id != a.Self.Member && !slices.ContainsFunc(a.Replies, replied) {
			missing = append(missing, fmt.Sprintf("%s (%s)", cmp.Or(m.Name, strings.Join(m.PeerURLs, ",")), raft.FormatID(id)))
		}
	}
	there, needed := len(a.Voters)-len(missing), len(a.Voters)/2+1
	if len(missing) == 0 || there >= needed || behind {
		r.setNoQuorum("")
		return
	}
	level := zap.WarnLevel
	advice := "Start them, or check the network. Only if you have seen that their machines are off for good, " +
		"run `pando recover` on one survivor"
	if listed, _ := view.Member(a.Self.Member); !a.Self.Listed {
		advice = fmt.Sprintf("Start them. This member has moved from %s to %s; if they have moved too, give one member its "+
			"old address back, or make their names resolve here", strings.Join(listed.PeerURLs, ","), strings.Join(a.Self.URLs, ","))
	} else if missingAddress != "" {
		advice = "This machine waits for its address " + missingAddress
	} else if hasUnlisted(view, routes) {
		advice = "Others have joined since, and have newer data than this member: start those"
	} else if time.Now().Before(r.calmUntil) {
		level, advice = zap.InfoLevel, "Waiting for them to start"
	}
	slices.Sort(missing)
	finding := fmt.Sprintf("only %d of %d voting members can be reached, and the cluster needs %d. Missing: %s",
		there, len(a.Voters), needed, strings.Join(missing, ", "))
	advice += " (docs/clustering.md)"
	text := finding + ". " + advice
	if text != r.noQuorum {
		r.log.Log(level, "no quorum: "+finding, logging.Advice(advice))
	}
	r.setNoQuorum(text)
}

// hasUnlisted reports whether the member has heard of one that its log does not name.
func hasUnlisted(view *store.View, routes map[uint64][]string) bool {
	for id := range routes {
		if _, listed := view.Member(id); !listed {
			return true
		}
	}
	return false
}

func (r *report) sawLeader() {
	r.calmUntil = time.Time{}
	r.setNoQuorum("")
}

func (r *report) setNoQuorum(text string) {
	r.member.SetNoQuorum(text)
	r.noQuorum = text
}

package overview

import "strings"

// Mismatch says how a member's settings differ from the member list in its data directory, which
// overrules them.
type Mismatch struct {
	// RunsAlone says that --initial-cluster lists others, but the member has always been alone.
	RunsAlone bool `json:"runsAlone,omitempty"`
	// NamesOnlyItself says that the member has peers, but would found a cluster of one on an empty disk.
	NamesOnlyItself bool `json:"namesOnlyItself,omitempty"`
	// ConfiguredPeerURLs are left out if the member list has them all.
	ConfiguredPeerURLs []string `json:"configuredPeerURLs,omitempty"`
}

// Worst describes the gravest difference, if there is any.
func (d Mismatch) Worst(m *Member) (_ Problem, found bool) {
	for _, t := range d.troubles(m) {
		if t.applies {
			return t.problem(), true
		}
	}
	return Problem{}, false
}

func (d Mismatch) troubles(m *Member) []trouble {
	configured := strings.Join(d.ConfiguredPeerURLs, ",")
	update := "`pando member update " + m.ID + " " + configured + "`"
	choose := "Choose the cluster whose keys you need."
	if configured != "" {
		choose += " If you choose " + m.called() + ", run " + update + " there."
	}
	return []trouble{{
		label: "separate cluster", applies: d.RunsAlone,
		text: m.called() + " is a cluster of its own, although its --initial-cluster lists other members",
		help: "Its data directory is from an earlier start or a restore, and overrules that flag. " + choose +
			" Stop all members outside the chosen cluster. " +
			"Then, for each stopped member, run `pando member add NAME PEER-URL` unless it was added before, " +
			"and `pando rejoin` on its machine. A server that should be alone needs no --initial-cluster.",
		page: "reference/troubleshooting.md#a-member-is-a-cluster-of-its-own",
	}, {
		note: true, applies: configured != "" && !d.RunsAlone, // a host name may stand for the listed address
		text: m.called() + " has the peer URL " + configured + " in its settings, but " +
			strings.Join(m.PeerURLs, ",") + " in the member list",
		help: "Members dial the listed URL. If that URL works, correct --initial-advertise-peer-urls and " +
			"--initial-cluster. Otherwise run " + update + ". " +
			"If there is no quorum, first restart the members with their listed URLs.",
		page: "reference/troubleshooting.md#a-peer-url-has-changed",
	}, {
		note: true, applies: d.NamesOnlyItself,
		text: "The --initial-cluster of " + m.called() + " names only itself",
		help: "On an empty disk it would begin a second cluster. List all members there, and add --initial-cluster-state existing.",
		page: "clustering.md#add-a-member",
	}}
}

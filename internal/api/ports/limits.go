package ports

import (
	"cmp"

	"pando/config"
	"pando/httpapi"
	"pando/raft/voters"
)

// These bound the connections of two ports, out of the descriptors that are kept for files and peers.
const (
	peerConnections    = 100
	metricsConnections = 20
)

// moreConnections is what the peer port of a self-managed member takes beyond peerConnections: for
// each other member two streams, a presence, questions, and what rafthttp leaves idle after a join.
func moreConnections(cfg *config.Config) int {
	if !cfg.SelfManaged() {
		return 0
	}
	return 24 * voters.MaxMembers
}

// clientConnections is the limit of the client port. A member leaves descriptors for moreConnections
// in both directions, unless that would take more than half of them.
func clientConnections(cfg *config.Config, kind Kind) (int, error) {
	n, err := config.CheckFDLimit()
	if kind == Proxy { // each client may need a connection to a member
		n = max(1, n/2)
	} else {
		n = max(n-2*moreConnections(cfg), (n+1)/2)
	}
	return min(n, cmp.Or(cfg.Limits.Connections, n)), err
}

// peerLimits are those of the peer port, where nobody has a use for more.
func peerLimits() config.Limits {
	l := httpapi.DefaultLimits()
	l.HeaderBytes = 64 << 10
	return l
}

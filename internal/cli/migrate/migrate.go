// Package migrate says how a cluster of etcd can move to Pando: live, stopped or not at all. It judges
// by the rules that a starting member applies (package etcd3). During a live move, it compares the
// members' v2 keys. It only reads.
//
//	migrate.go       the facts about a cluster, and the report
//	verdict.go       the list of obstacles, which `migrate check` and `migrate status` share
//	certificates.go  the facts, from a member's certificates
//	judge.go         from the facts to the report
//	differences.go   what would behave differently, by the version of etcd
//	endpoints.go     the facts, from running members
//	compare.go       the comparison of the v2 keys
package migrate

import "pando/config"

// Facts are what is known about a cluster.
type Facts struct {
	ClusterVersion string // such as "3.4.0"; "" if it has none
	Members        []Member
	Running        bool // the members were asked; otherwise a directory was read
	// Outside says that no member answered at a URL that it advertises.
	Outside bool
	V3Auth  bool
	// V3Keys and V3Leases matter only for etcd 3.2 and 3.3. A running 3.2 cannot list its leases.
	V3Keys, V3Leases, LeasesUnknown bool
	V2Keys, V2Auth                  bool
	// Config is etcd's configuration as Pando reads it, nil if none was given or it is refused.
	Config *config.Config
	// Verdict has the obstacles that would keep Pando from serving in any kind of move.
	Verdict
}

// Member is one member of the cluster.
type Member struct {
	Name    string `json:"name"`
	Version string `json:"version,omitempty"` // of etcd; "" if it is unknown, or if the member runs Pando
	Pando   bool   `json:"pando,omitempty"`

	PeerURLs  []string `json:"-"`
	Condition `json:"-"`
}

// Way is how a cluster can move.
type Way string

// The ways. A cluster that can move live can also move stopped.
const (
	Live       Way = "live"
	Stopped    Way = "stopped"
	Impossible Way = "not at all"
	Begun      Way = "begun"   // a member runs Pando already
	Unknown    Way = "unknown" // too few members could be asked
)

// Report is the answer of `pando migrate check`.
type Report struct {
	Move           Way      `json:"move"`
	ClusterVersion string   `json:"clusterVersion"`
	Members        []Member `json:"members"`
	Reasons        []string `json:"reasons"`     // for that way, with its conditions and obstacles
	Differences    []string `json:"differences"` // what would behave differently
	Next           string   `json:"next"`
	Verdict
}

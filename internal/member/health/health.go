// Package health has the findings that a member shows to health checks.
package health

// Alarms is what /health and /readyz have to know about a member, besides whether it can write.
type Alarms struct {
	NoSpace       bool  // the v3 API has no room for keys, or a client has raised NOSPACE
	Corrupt       bool  // a client or an etcd has raised CORRUPT
	MembersDiffer bool  // some member's data differs from another's
	Quarantine    error // why this member serves no keys; nil if it does
	Standby       bool  // it is a learner that waits to be promoted
	FromEtcd3     bool  // its directory was etcd 3's, so probes expect the body of that
	// EtcdVersion is the version of that etcd, such as "3.4.0". The default is 3.5.
	EtcdVersion string
}

// Package etcdversion says for which etcd Pando passes. Clients, dashboards and other members read
// it in many places and parse it.
package etcdversion

const (
	// Server is the version of each member.
	Server = "2.3.8"
	// MinCluster is the oldest version of a peer that is accepted, the same as etcd 2.3.8's.
	MinCluster = "2.2.0"
	// Cluster is what the members agree on: the protocol of etcd 2.3.
	Cluster = "2.3.0"
)

// Compatible says what Pando shares with which etcd, for people.
const Compatible = `Compatible with
  etcd ` + Server + `        the v2 API, data directories in both directions, members of one cluster
  etcd 3.2 and 3.3  both APIs, data directories in both directions, members of one cluster that uses only v2
  etcd 3.4 and 3.5  both APIs, data directories in both directions, members of one cluster
  etcd 3.6 and 3.7  the v3 API, data directories of a stopped cluster in both directions
`

// Package replicas tests who votes in a cluster that was made with --init, and what its read
// replicas serve. Its benchmark measures what a replica costs the leader.
//
// The cluster has to replace dead voters, and the replicas have to serve both APIs.
package replicas

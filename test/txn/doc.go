// Package txn tests transactions of the v2 API on real servers: with shares, the quota, the history
// and the tools, and beside programs that do not know them. The random faults of cluster/scenario and
// cluster/virtual cover transactions too.
package txn

// Package txn tests transactions of the v2 API on real servers: with shares, the quota, the history
// and the tools, under faults, and beside programs that do not know them.
package txn

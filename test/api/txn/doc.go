// Package txn tests transactions of the v2 API on real servers: with shares, the quota, the history
// and the tools, and beside programs that do not know them. The random faults of cluster/scenario and
// cluster/virtual cover transactions too.
//
// A share and a read of an earlier state must never show part of a transaction. The tests also cover
// --atomic. If etcd finds a transaction in the log, it has to refuse to start instead of skipping that
// entry.
package txn

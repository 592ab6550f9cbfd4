// Package dbfile is etcd's backend on a bbolt file, with five changes. The format of the file is
// etcd's.
//
// A commit that finds no room on the disk is repeated until it succeeds. Readers and writers wait
// meanwhile. etcd's backend would end the process.
//
// A File is defragmented beside reads and writes. Its users keep one File, behind which the
// backend is exchanged. See File.Defragment for the steps, and for what a crash leaves.
//
// The record of a lease is deleted with the next commit. etcd's backend commits at once after each
// deletion, because its readers would not see it before. So leases have to be read with
// UnsafeForEach of the BatchTx, or after File.CommitDeletions.
//
// Each commit stores checksums of all records: see package boltfile. Hooks may write only the log position.
//
// A page that cannot be read ends the process with a message, not with a panic.
//
// # Files
//
//	file.go     the File, and its transactions
//	full.go     repeating a commit
//	damage.go   ending over a damaged page
//	cycles.go   ending over pages that point to each other
//	sums.go     following the checksums
//	view.go     reading the pages of a commit
//	defrag.go   the steps of a defragmentation
//	copy.go     how far a copy has come, and the writes behind that point
//	metrics.go  etcd's metrics of defragmentation
package dbfile

// Package machine is the one state machine of a member. It applies the log to both halves of the
// state: the tree of the v2 API (package store) and the database of the v3 API (package v3db). The
// server, a takeover and the tools that read a data directory all decode and apply entries here.
//
// # What it promises
//
//   - The same log leads to the same state on every member, with or without snapshots and restarts.
//   - An entry that it cannot carry out is an error, which stops the member. The one exception is
//     reported by Skipped: etcd's v3 entries in a directory whose database was given up.
//   - Entries of etcd and of earlier releases give the results that they gave there.
//
// # What it asks of its caller
//
// The caller is package raft, or acts like it: Prepare and install the newest snapshot, Preview the
// log, call Restored, then apply entries in order and Publish after each batch. One goroutine at a
// time does so. Stop and Close of the Database end a Machine.
//
// # Who publishes when
//
// A v2 write becomes visible with Publish, at the end of its batch. A v3 write becomes visible when
// its transaction ends. A v2 transaction is published at once: until then its events and the
// directories that it has removed stay in memory, and a batch of those would be too much.
//
// An entry that changes both halves is first applied to both, unseen: the tree is not published and
// the transaction is still open. Then one function, commit in internal/v3db/commit.go, publishes the tree and
// ends the transaction. v3's readers wait between the two steps, so nobody sees the entry in one
// API and then misses it in the other. Sharing publishes nowhere else: it decides by the applied
// state, and the end of a share or a replayed entry shows with its batch.
//
// # Files
//
//	decode.go    what an entry is
//	rules.go     which entries change who may do what
//	machine.go   Machine, and how it applies an entry
//	database.go  when the v3 database belongs to the state
//	shares.go    writes in directories that both APIs have
//	members.go   membership changes, and what members publish
//	etcd3.go     entries whose result depends on the program that wrote them
//	wayback.go   entries that etcd must not replay
//	image.go     snapshots and backups
//	renumbered.go  copies by `etcdctl backup`: refusing them, ending their shares, naming lost writes
//	past.go      replaying the v2 state alone, to an earlier state
//	witness.go   audit records of what entries do; witness_admin.go has users, shares and members
//	check.go     reading a log without applying it
package machine

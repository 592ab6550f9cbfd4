// Package v3db is the state of the v3 API: a second state machine on the log that package raft
// replicates. It is etcd's own (mvcc, leases, users and the applier) on the bbolt file
// member/snap/db. docs/dev/dependencies.md lists what it assumes about that code.
//
// # Usage
//
//  1. New returns a Database that is closed. Nothing exists on disk, and nothing runs.
//  2. Begin is called once before anything is applied. It opens the file if the restored snapshot says that one belongs to it.
//  3. Open is called by the entry of the log that opens the API (store.Command.OpensV3), Apply by each v3 request behind it.
//  4. Cover is called for each snapshot of the v2 state, in the step that takes its image.
//  5. Package v3 serves it through a Reader, a Preflight and a Defragmenter.
//  6. Stop comes before the end of the replication engine, Close after it.
//
// # What is durable
//
// bbolt commits ten times a second. The log index of the last applied entry is in the same transaction as its effect, so after a
// crash the log is applied from there on, and nothing is carried out twice. Let S be the index of a snapshot of the v2 state, and
// D the index in the database. A snapshot gets its name only after the database durably holds D ≥ S: the log may be gone up to S.
// Begin refuses a database with D < S, or with D beyond the end of the log, which would make it pass over new entries.
//
// # Files
//
//	database.go       Database: opening, closing, and installing the file of a snapshot
//	file.go           the bbolt file that is in use
//	found.go          reads and checks a database that is found on disk
//	verify.go         whether pages, records and checksums are sound
//	scrub.go          damage in the file that is in use
//	offline.go        reading and editing a file that no server has open
//	image.go          readers of the whole file, which must not hold up writes
//	addressspace.go   a memory map that fits
//	defrag.go         defragmentation, on request and by itself
//	preflight.go      what is checked and reserved before a proposal
//	space.go          whether a proposal fits into the quota, the memory and the disk
//	history.go        compactions that make room
//	memory.go         the memory of keys and of deletions
//	expiries.go       the memory that is kept for the expiry of shared directories
//	fanout.go         events that are too many for mvcc to copy for each watcher
//	withheld.go       the one copy of such events that all streams share
//	treequota.go    room in the v2 quota for shared keys
//	cost.go           how much an entry writes, and its memory
//	disk.go           waiting for room on the disk
//	alarms.go         alarms in the file, and the state of Pando's own
//	usage.go          size, quota and leases, for the metrics and the page
//	lenient.go        encoding and decoding entries, whose names need not be UTF-8
//	request.go        what a request has in it
//	apply.go          carrying out entries of the log
//	commit.go         the transaction of an entry: when it shows, and what happens if it fails
//	compare.go        comparisons that read a range page by page
//	answer.go         the bound on the answer of a transaction
//	etcd3.go          what is refused, or carried out differently, beside etcd 3
//	mvccbackend.go    the file as mvcc sees it: compaction spares recreated keys
//	leases.go         the lessor
//	members.go        the member list that etcd reads from the database
//	sharecheck.go     which requests a shared directory refuses
//	shared.go         what v2 commands write into shared directories
//	records.go        what is kept to replay the v2 side of shared writes
//	past.go           what undo needs: copies of those records, and the keys that had leases
//	read.go           ranges, counts and transactions of clients, within the budget
//	list.go           ranges that are answered with the stored bytes
//	stored.go         the records of the keys that it lists
//	parts.go          ranges and histories that are read in parts
//	empty.go          what reads see before anything was written
//	digest.go         hashes, by which members and backups are compared
//	userstore.go      logins and passwords as etcd 3.4 and 3.5 apply them
//	userrecords.go    users in the database
//	allusers.go       all users and roles of one state
//	revisions.go      garbled revisions in the file
//	lifetimes.go      when simple tokens expire, also on a member that lags
//	owners.go         the users of tokens that were checked a moment ago
package v3db

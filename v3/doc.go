// Package v3 is etcd's v3 API: a second state machine on the log that package raft replicates, and the gRPC services that clients
// speak to. The state machine is etcd's own (mvcc, leases and the carrying out of requests) on the bbolt file member/snap/db.
//
// # Usage
//
//  1. New returns a Database that is closed. Nothing exists on disk, and nothing runs.
//  2. Begin is called once before anything is applied. It opens the file if the restored snapshot says that one belongs to it.
//  3. Open is called by the entry of the log that opens the API (store.Command.OpensV3), Apply by each v3 request behind it.
//  4. Cover is called for each snapshot of the v2 state, in the step that takes its image.
//  5. NewServer serves it. Server.Close and Database.Stop come before the end of the replication engine, Database.Close after it.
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
//	database.go   the file and what etcd keeps in it: opening, checking, closing
//	found.go      reads and checks a database that is found on disk
//	install.go    replaces the database with that of a snapshot
//	apply.go      carrying out entries of the log
//	members.go    the member list that etcd reads from the database
//	commit.go     the transaction of an entry: when it shows, and what happens if it fails
//	answer.go     the bound on the answer of a transaction
//	admit.go      which requests a shared directory refuses
//	shared.go     what v2 commands write into shared directories
//	records.go    what is kept to replay the v2 side of shared writes
//	past.go       what undo needs: copies of those records, and the keys that had leases
//	cost.go       how much an entry writes
//	pages.go      finding damage at which bbolt would end the process
//	offline.go    reading and editing a file that no server has open
//	server.go     the gRPC server, and what it needs of the member
//	options.go    its options
//	kv.go         ranges, writes, transactions, compaction
//	list.go       ranges that are answered with the stored bytes
//	rangestream.go  ranges that are sent in parts
//	count.go      counting the keys of a range
//	empty.go      what reads see before anything was written
//	check.go      which requests are refused before they are proposed
//	twice.go      transactions that write a key twice
//	decode.go     what keeps every entry readable
//	keyfile.go    the file as mvcc sees it: compaction spares recreated keys
//	watch.go      watches
//	watchfeed.go  their events, and pausing them while a client does not read
//	watchsend.go  sending events within the budget
//	watchhistory.go  reading a history that is too large for mvcc
//	compare.go    comparisons that read a range page by page
//	watchcache.go encoding an event once for all watches
//	charge.go     charging ranges and transactions to the budget
//	lease.go      leases
//	primary.go    the leader counts their time and ends them
//	checkpoint.go the time that they have left, for the next leader
//	keepalive.go  a client's stream of renewals
//	renew.go      renewals in batches
//	question.go   what members ask the leader about leases
//	leaderless.go calls that end when there is no leader
//	auth.go       users and roles: changes and questions
//	ownusers.go   those that the member makes itself
//	login.go      passwords and tokens
//	userstore.go  logins and passwords as etcd 3.4, 3.5 and Pando 1.0 apply them
//	owners.go     the users of tokens that were checked a moment ago
//	userrecords.go  users in the database
//	lenient.go    encoding and decoding entries, whose names need not be UTF-8
//	door.go       the check of each call against its class in package access
//	otherapi.go   v2's root and shared keys in this API, and this API's root in v2
//	caller.go     who asks, and what he may do
//	nousers.go    users and roles before anything was written
//	space.go      how large requests and the database may be
//	disk.go       waiting for room on the disk
//	addressspace.go  a memory map that fits
//	compact.go    forgetting old revisions
//	alarm.go      alarms
//	digest.go     the hash by which members are compared
//	fingerprint.go  whether anything has changed since a backup
//	quarantine.go what a member that differs still answers
//	maintenance.go  status and hashes
//	downgrade.go  the refusal of downgrades
//	defrag.go     defragmentation, on request and by itself
//	snapshot.go   sending the database to a client
//	image.go      readers of the whole file, which must not hold up writes
//	cluster.go    the members, and who leads
//	learner.go    learners that clients ask for, and what such a member answers
//	etcd3.go      what is refused, or carried out differently, beside etcd 3
//	etcd3leases.go  questions about leases in etcd's protocol
//	inside.go     the server's own client, for locks, elections and the gateway
//	gateway.go    the API in JSON
//	json.go       reading its requests
//	websocket.go  its calls over WebSocket
//	health.go     gRPC's health check
//	observe.go    what is counted, and which calls are logged
//	trace.go      spans of calls
//	audit.go      who calls, who is refused, and what entries write
//	usage.go      size, quota and leases, for the metrics and the page
//	errors.go     errors as clients know them
package v3

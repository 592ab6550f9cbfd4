// Package v3 has the gRPC services of etcd's v3 API, and their gateway for JSON. They read a
// Database (package v3db), and write to it through the log of a Member. Server.Close comes before
// the end of both.
//
// # Files
//
//	server.go         builds the parts, and chains the interceptors
//	core.go           what they need of the member
//	options.go        its options
//	kv.go             ranges, writes and transactions
//	propose.go        the way of a write into the log
//	rangestream.go    ranges that are sent in parts
//	check.go          which requests are refused before they are proposed
//	overlap.go        transactions that scan a key too often
//	twice.go          transactions that write a key twice
//	watch.go          watches
//	watchfeed.go      their events, and pausing them while a client does not read
//	watchsend.go      sending events within the budget, encoded once for all watches
//	watchhistory.go   reading a history that is too large for mvcc
//	watchwithheld.go  sending the events that were too many for mvcc
//	recheck.go        ending quiet watches whose users have lost their rights
//	lease.go          leases
//	primary.go        the leader counts their time and ends them
//	lapses.go         the log line for a lease whose renewals have stopped
//	checkpoint.go     the time that they have left, for the next leader
//	keepalive.go      a client's stream of renewals
//	renew.go          renewals in batches
//	question.go       what members ask the leader about leases
//	leaderless.go     calls that end when there is no leader
//	stop.go           which calls a stop ends, and which it answers
//	auth.go           users and roles: changes and questions
//	ownusers.go       those that the member makes itself
//	login.go          passwords and tokens
//	loginpace.go      how often a user may log in
//	otherapi.go       v2's root and shared keys in this API, and this API's root in v2
//	leaseid.go        the IDs of new leases, and those that only v2's root may choose or revoke
//	caller.go         who has made a call, also through the server's own client
//	compact.go        forgetting old revisions
//	alarm.go          alarms
//	quarantine.go     what a member that differs still answers
//	maintenance.go    status, hashes and defragmentation
//	snapshot.go       sending the database to a client
//	cluster.go        the members, and who leads
//	learner.go        learners that clients ask for, and what such a member answers
//	etcd3.go          etcd 3 as a member, and its questions about leases
//	gateway.go        the API in JSON
//	json.go           reading its requests
//	gatewayheaders.go reading their headers
//	websocket.go      its calls over WebSocket
//	patroni.go        its refusals of renewals by an old Patroni
//	health.go         gRPC's health check
//	observe.go        what is counted, and which calls are logged
//	trace.go          spans of calls
//	audit.go          who calls, and who is refused
//	errors.go         errors as clients know them
//	authorization.go  the check of each call against its class in package access
//	costs.go          the wait for a place that its cost needs
//	codec.go          gRPC's messages, and what keeps every entry readable
package v3

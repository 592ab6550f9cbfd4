// Package httpapi answers HTTP requests: on the client port etcd's v2 keys API and everything beside
// it, on the peer port everything but raft's own messages.
//
// # The way of a request on the keys API
//
//	guard.go     refuses connections beyond the limit, on both ports; heads.go bounds the memory of heads
//	handler.go   CORS, unclean paths (path.go), and the routes; hosts.go checks the Host header
//	cors.go      which origins get the CORS headers
//	keys.go      ServeKey calls the steps below: parse, authorize, execute
//	body.go      reads the body in bounded memory
//	form.go      finds the parameters in it, in whatever form a client sends them
//	deletebody.go  finds the conditions in the body of a DELETE
//	request.go   makes a store.Command of method, key, query and form (params.go, unescape.go), or an error
//	auth.go      asks package access whether the client may do that, on all routes
//	costs.go     waits for a place, if the cost of the route needs one
//	lastlogin.go remembers the login that a connection repeats
//	write.go     a write: through the log, and back with its event; held.go does so without a goroutine
//	read.go      a read: a key or a listing of a View, written in bounded memory (encode.go, encoder.go)
//	ttl.go       the time by which TTLs begin and are shown
//	conditions.go  If-Match and its kin on writes
//	number.go    whole numbers in any spelling of JSON
//	tag.go       a directory's tag, and If-None-Match
//	txn.go       a transaction: the same steps for several keys; txnbody.go reads its JSON
//	pinned.go    ends the answers of slow readers that keep too much of old Views
//	find.go      searches by name, path and value, counts, and excerpts of values
//	past.go      a read of an earlier state
//	watch.go     a watch: waits for events, without a goroutine if package front serves the request
//	raw.go       /v2/raw: the same steps for a value without JSON; rawwait.go waits for a key
//	stream.go    makes one chunk of each event; leaderless.go ends watches on a member that is cut off
//	headers.go   the X-Etcd and X-Raft headers of an answer
//	errors.go    makes an answer of an error; nothing else does
//	failover.go  sends clients away from a member that cannot serve, and drops the writes that they abandon
//	audit.go     whose request it is, and whether it was refused; /v2/history and /v2/top
//	observe.go   metrics, and the log of slow requests
//	trace.go     spans of requests
//
// server.go says what this package needs of a member, and what can be configured; limits.go has the bounds.
// additions.go, shape.go and bookmark.go are parameters that etcd does not have. members.go, authapi.go, enrollment.go,
// stats.go, status.go, probes.go, shares.go, migration.go, backup.go, self.go, page.go, openapi.go and debug.go serve the other
// routes, json.go reads and writes their documents, and peer.go serves the peer port.
//
// Keys have the prefix /1 inside the store. parse adds it, and the encoder removes it.
//
// # Promises
//
//   - The answers are those of etcd 2.3.8 to the byte. docs/reference/compatibility.md lists the exceptions with
//     their reasons.
//   - A connection takes bounded memory, whatever its client sends or does not read: a short head and a few
//     chunks. Long heads and long bodies share headBudget and bodyBudget.
//   - Requests reach nothing but the key space: paths are cleaned before they are used.
//
// # Duties of the caller
//
//   - The methods of Server may be called from any goroutine, and keep the request timeout themselves.
//   - The handler that New returns runs in a server of NewHTTPServer, whose limits apply before a handler is
//     called, or for plain requests in one of package front.
package httpapi

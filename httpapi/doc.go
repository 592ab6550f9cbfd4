// Package httpapi answers HTTP requests: on the client port etcd's v2 keys API and everything beside
// it, on the peer port everything but raft's own messages.
//
// # The way of a request
//
// guard.go and heads.go bound the connections of a port. handler.go does what all requests need, such
// as CORS, and passes a GET or PUT of a key straight to the keys API. routes.go lists every route, and
// router.go puts the common middleware in front of each.
//
// Only this package sees all Options. It gives each package below internal what that package needs:
//
//	keysapi  serves keys, raw values, transactions, watches, the past and /v2/self
//	admin    serves members, users, health and the other routes for operators
//	gate     decides whether a request is served: rights, turns, slow readers and failover
//	parse    reads bodies, and turns requests into commands
//	wire     has the paths, errors and response formats that the others share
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
//     called, or for plain requests in one of package httpserver.
package httpapi

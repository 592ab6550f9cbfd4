// Package access decides who may do what on the client port, for both APIs.
//
// Each API has its own users, and its passwords are switched on separately. Every route and RPC has
// a Class, and Passwords.Need says whom a class admits. Packages httpapi and v3 ask before they do
// any work for a request. The roles of an API are still matched against its keys by that API.
//
//	rule.go      the classes, and whom each admits
//	classes.go   the rules that a route has, and the class and the cost of every RPC
//	costs.go     the costs, and how many requests of each work and wait at a time
//	guard.go     a member's Guard, which applies the rule to its current state
//	admission.go deciding again when the rules change before a request is carried out
//	root.go      recognizing a root by a password or a certificate
//	passwords.go remembering the checked passwords of the v3 API
//	shares.go    which requests reach shared keys, and when a share may end
//	removed.go   which requests reach the history of a copy that the end of a share has removed
//	tokens.go    the token by which a root of v2 is known in v3
//	enrolled.go  a self-managed cluster: its peer port, tokens for joining, revoked certificates
//	forwarded.go says in the log why a proxy's certificate has not counted
//	hosts.go     --host-whitelist
//	origin.go    whether a browser sends a request for a page of another site
//	takeover.go  restrictions that a cluster inherits from etcd 3
//	defaults.go  restrictions with which a new cluster begins
//
// It promises
//   - that a route or RPC without a class or a cost is refused;
//   - that once either API has passwords, only a root of an API with passwords manages the server;
//   - that a client without a login never reaches shared keys through one API while the other has
//     passwords;
//   - that a write is carried out only under the rules that admitted it.
//
// Decisions are made before a request is proposed, from the state that the member has applied. The
// leader keeps a proposal out of the log if the rules have changed since that state, so no decision
// changes the result of a log entry.
package access

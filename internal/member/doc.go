// Package member is the core of a server: it proposes writes to the log, has them applied, serves
// reads, and knows who leads. It imports neither API. Its errors are those of
// package outcome.
//
// A member passes these stages, in this order:
//
//  1. New touches no file. A feature may keep the Member, and use its Store.
//  2. Start opens the data directory. From now on every method may be called, by any goroutine.
//  3. Ready is closed when the member has caught up, or may show its own state without a leader.
//  4. MarkGuarded says that the guard's rules are in force for that state.
//  5. Open lets requests for keys through.
//  6. The context of New ends. Resign, WriteLastSnapshot and Close follow.
//
// # Files
//
//	member.go     the Member and its stages
//	serving.go    whether the member can serve, and what becomes of a request if it cannot
//	write.go      proposing an entry, and waiting for its result
//	transactions.go  the same for several v2 writes in one entry
//	read.go       reading the state, or an image of it
//	lead.go       who leads, and handing that over
//	roster.go     what the member list says of each member
//	observer.go   what the engine reports
//	shares.go     writes that take several entries because of a shared directory
//	lockout.go    keeping etcd off a log that it would replay differently
//	collector.go  the garbage collector during a start
//
// # Packages
//
//	machine       applies entries to both halves of the state
//	outcome       errors and timing of requests
//	refusals      logs the requests that either API refuses
//	founding      the mark that tells two clusters with one ID apart
//	peerconn      the connections to the other members
//	membership    changes of the member list, and where a self-managed member is now
//	leaderless    tells both APIs that there has been no leader for long
//	health        the findings that health checks show
//	verdict       the result of comparing the members' data, and its file
//	housekeeping  what a member writes by itself: its record, and the expiry of keys
//	clock         the agreed time, by which TTLs are counted
//	v3gate        whether the v3 API is open, and the entry that opens it
package member

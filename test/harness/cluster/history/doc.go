// Package history records what the clients of a cluster saw, and decides whether the cluster kept its
// guarantees. History.Check is the one entry point, and its errors name the broken guarantees.
//
// A history has three parts: operations, the events of watches, and the facts that only the test
// knows, such as when a process started, when passwords were on, and how the clocks were set.
// Package clients makes the requests and fills in all three.
//
// The checker relies on two things. Each value is written by one operation only, and the keys do not
// exist when the history begins. An operation whose outcome is unknown may happen at any time after it
// was sent, or never. An index is a revision in the v3 API, and each API is judged by itself.
//
// A busy machine cannot cause a violation. Most rules compare indexes and the order of requests. The
// rules that need a deadline count only the time in which the cluster answered promptly.
//
//	op.go        an operation and its answer
//	history.go   the record, and the facts that a test adds to it
//	check.go     the table of guarantees, and Check
//	evidence.go  what all rules look up: the changes of each key, and the highest index so far
//	writes.go    guarantees 1 and 2: no write is lost or applied twice
//	linear.go    guarantee 3: linearizable reads
//	reads.go     guarantees 4 to 6: plain reads, and the rights of starting members
//	txn.go       guarantee 4 for transactions: no state has only a part of one
//	events.go    guarantee 7: watches
//	expiry.go    guarantee 8: TTLs and the cluster's time
//	identity.go  guarantee 9: the cluster's ID, term and index
//	locks.go     guarantee 10: the holders of locks
package history

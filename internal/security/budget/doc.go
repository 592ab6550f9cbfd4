// Package budget bounds what all clients of a member hold together, whichever API they use: memory
// for requests and answers, streams, watches, and turns at costly work.
//
// A member has one Budget. Each connection has an Account, and each request charges its memory to
// a Hold of that account. A charge never waits: it is granted, or refused with a *Refusal that
// names the flag to raise. Any goroutine may call any method.
//
// Four rules keep a greedy or suspended client from locking the others out:
//
//   - A request's first Free bytes and a connection's first few streams are always granted.
//   - The last quarter of the memory and of the streams is kept for modest connections, and the last
//     eighth of the memory for those that hold little.
//   - One hold at a time may lie outside the limit, so a list larger than the budget is answered.
//     It has to fit beside what the process holds.
//   - When memory is short, connections that hold some and have stalled are cut.
//
// # Files
//
//	budget.go   the limits, refusals and watches
//	account.go  a connection: its streams, its progress and its end
//	write.go    the progress of a write that must not be split
//	hold.go     a request's memory
//	heap.go     the room that the rest of the process leaves
//	pin.go      old states that slow readers keep
//	queue.go    the queue for costly work
//	stalls.go   a turn whose client has stopped reading
package budget

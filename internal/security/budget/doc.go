// Package budget bounds what all clients of a member hold together, whichever API they use: memory
// for requests and answers, streams, watches, and turns at costly work.
//
// A member has one Budget. Each connection has an Account, and each request charges its memory to
// a Hold of that account. A charge never waits: it is granted, or refused with a *Refusal that
// names the flag to raise. Any goroutine may call any method.
//
// # Rules
//
// These rules keep a greedy or suspended client from locking the others out. `make test-hostile`
// tests them. The memory budget is --max-client-memory, the stream budget is --max-streams, and the
// process limit is the memory limit of the whole process.
//
//   - Small requests always get through. The first 32 KiB of each request and the first four streams
//     of each connection are always granted.
//   - Light users have a reserve of memory. Any connection gets memory until the budget is three
//     quarters full. Until it is seven eighths full, a connection may then hold an eighth of the
//     budget. Beyond that, a connection may hold 256 KiB.
//   - Light users have a reserve of streams. Once the budget is three quarters full, a connection
//     gets a new stream only if it has fewer than 100.
//   - One request at a time may exceed the memory budget, so that a very large list is answered. Its
//     memory does not count against the budget, and may reach three quarters of the process limit.
//   - Clients leave room for the rest of the process. Their room is seven eighths of the process
//     limit, minus Pando's own data. It is at least an eighth of that limit, and at least 10 MiB. The
//     default budget shrinks to fit into this room, but an operator's budget does not. A request may
//     exceed the budget only if all clients together still fit into the room.
//   - Stalled connections are closed when memory is short. Memory is short when a request would fill
//     the budget beyond three quarters, or would not fit into the room.
//
// Only a connection that holds more than 32 KiB can stall. To make progress, its client has to send or
// read 1/64 of the bytes that the connection holds, or 1 MiB. The connection has stalled after 30 s
// without progress, even if the client only waits for a lock. If the server waits for the client to
// send or read more than 32 KiB, two seconds are enough.
//
// Package grpcserver adds rules for large responses, and for the replies that gRPC queues.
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

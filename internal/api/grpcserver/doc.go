// Package grpcserver is a gRPC server that charges what its clients hold to a budget.
//
// gRPC by itself buffers a whole request before any handler runs, and keeps an answer after the
// handler has returned. So a request is charged from its length prefix on, and an answer until
// the transport has written its last byte. A handler that builds a large answer calls
// Call.Reserve as it goes. A refusal is the status ResourceExhausted, and ends only its own call.
//
// Calls come three ways: on a connection that is gRPC's alone (Server.Serve), through net/http
// (Server.ServeHTTP), and from within the process (Server.Inside). A JSON gateway uses the last
// way, and has its calls charged to its own client with Server.Relay.
//
// Four more rules bound what a connection can make the server hold:
//
//   - While clients hold 96 MiB or more, responses of 4 MiB or more are built one at a time. A call
//     that has waited two seconds for its turn continues anyway.
//   - The server stops reading from a connection that has 100 unread replies to malformed calls or
//     SETTINGS frames. A correct call never stops the reading, because its client could then stop
//     reading too. Metadata of over 8 KiB is charged until the call's reply has left the queue.
//   - A cancelled call counts as a stream until its first response has left the queue. A client may
//     cancel all its open calls at once. If 250 more pile up behind them, new calls get Unavailable.
//   - A connection is closed if its client sends 32 MiB between two writes of the server.
//
// # Files
//
//	server.go   the server, and the wrappers around each method
//	call.go     the decoded request and the answers of one call
//	gzip.go     compressed requests
//	stop.go     answering the last calls, and ending the rest
//	tail.go     the part of an answer that its handler encodes itself
//	pace.go     large answers take turns
//	arrival.go  a request that is still arriving
//	conn.go     connections of Serve
//	backlog.go  what gRPC queues for a client that does not read
//	secure.go   the certificates of their clients
//	frames.go   finding the frames of HTTP/2 in their bytes
//	http.go     calls through net/http
//	relay.go    calls of a gateway
package grpcserver

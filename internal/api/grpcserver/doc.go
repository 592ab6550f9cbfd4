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

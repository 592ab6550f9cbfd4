// Package httpserver is an HTTP/1.1 server for plain requests: those that make up nearly all traffic and
// need little of what net/http does for each request. A connection that sends anything else is
// handed over to net/http, with the bytes that have been read, and stays there. So net/http decides
// about all that is unusual, malformed or hostile.
//
// request.go defines what is plain, and a fuzz test proves that net/http reads each such request
// the same way. Responses are the ones that net/http would write, field for field.
//
// # The way of a request
//
//	server.go     accepts a connection and starts a goroutine for it: conn.serve
//	conn.go       serve loops over readRequest and callHandler, until it parks, closes or hands over
//	read.go       readRequest reads the bytes of one request
//	body.go       the body of a request, and the memory that long bodies share
//	request.go    parse makes an *http.Request of its head, or finds that it is not plain
//	response.go   the http.ResponseWriter that the handler writes to
//	gone.go       tells a handler that has waited whether its client is still there
//	header.go     the lines of a response's head
//	instant.go    GETs that follow each other take two system calls, not three
//	inbox.go      the listener from which net/http gets the other connections
//	unread.go     a read that tells whether the socket is empty
//
// # The way of a watch
//
// The handler calls Park instead of writing the whole response. Then the connection is parked: it
// has no goroutine and no buffer until something happens to it. With ParkUnanswered the head waits too.
//
//	parked.go     the response: what it writes, and when
//	parking.go    parks a connection, and goes on with it when it is woken or its client does something
//	workers.go    a few goroutines that write to parked connections that were woken
//	poller.go     reports when the client of a parked connection sends something, or goes away
//	epoll.go      the poller's system calls
//	portable.go   other systems have no poller, so net/http serves all their connections
//
// A connection without a request for some seconds is parked as well, without a response.
//
// # The way of a write among many
//
// The handler calls Hold instead of answering, and the connection is parked with its whole response.
// Its next request is read by the poller, which calls the handler itself if that will not wait. So
// many writes at a time need no goroutines but a few:
//
//	poller.go     reports that the client has sent something, in one goroutine for every four processors
//	held.go       reads the request, and calls its handler
//	workers.go    write the responses when the log has answered
//
// # TLS
//
// A listener may return connections whose handshake is complete. They go the same ways, because
// socket.Secured can be read and written without waiting.
//
// # Promises
//
//   - The handler sees what it would see under net/http, except that r.Context() never ends. If the
//     client goes away, a write fails; a parked response ends at once.
//   - A connection takes a goroutine and at most maxBody bytes during a request, a goroutine and
//     readBufferSize bytes until it is parked, and a few hundred bytes from then on. A response that is
//     held keeps its request as well.
//   - Everything that a client has to send has a deadline. The time that handlers take is theirs, and
//     so is the time that a client takes to read: a handler limits it by a write deadline, as under
//     net/http.
//
// # Duties of the caller
//
//   - The handler must not keep the *http.Request or the response's header after it has returned, unless
//     it has called Hold.
//   - If the handler sets a Content-Length, it writes as many bytes. It sends no trailers, no transfer
//     coding of its own and no status below 200.
//   - The listeners return connections that implement Conn. An http.Server serves the listener Others.
package httpserver

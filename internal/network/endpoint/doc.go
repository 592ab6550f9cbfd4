// Package endpoint is how a client reaches a member's client port, and what a response proves.
// Package client, the commands and the proxy share these rules. It imports no other module.
//
// An endpoint is http://HOST:PORT, https://HOST:PORT, unix://FILE or unixs://FILE, and a request's URL
// is an endpoint followed by a route. Package identity checks who responds at an advertised endpoint.
//
//	endpoint.go     the transport, and a single call
//	socket.go       endpoints that are Unix sockets
//	redirect.go     which redirects are followed, and where a login may go
//	authorities.go  CA files that change; certificate.go has the client's certificate
//	verdict.go      what a response proves
//	doubt.go        the errors of writes that may have been carried out
//	decoding.go     reading a long response piece by piece
//	v2key.go        the v2 key that a user has typed
//	v3path.go       the prefixes of the v3 API as JSON
package endpoint

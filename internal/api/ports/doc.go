// Package ports has the client, peer and metrics ports of a member or a proxy. It loads their
// certificates, binds them, bounds their connections, and gives each connection to the server that
// costs least for it. The caller's handlers make the answers.
//
// One goroutine calls Open, Enforce, the Serve methods, ShutdownClients, ShutdownPeers and Close, in
// this order. Close alone is enough while nothing is served.
//
//	ports.go       Open, the peer and metrics ports, and the shutdown
//	bind.go        binds addresses; unixsocket.go binds files
//	keepalive.go   keep-alive for all connections of a listener; keepalive_portable.go for other systems
//	listen.go      counts connections, and the bytes of their requests' heads
//	limits.go      how many connections each port takes
//	refusals.go    counts and logs the connections beyond a limit
//	holders.go     counts the open connections of each address, for that log line
//	strays.go      logs the clients that use a wrong scheme, host or port
//	expiry.go      which certificates are in use, and when they expire
//	tls.go         the certificates of both ports
//	ownclient.go   the client with which `pando health` asks the server on its machine
//	hosts.go       the names and addresses under which the ports are reached
//	clients.go     the client port: which handler gets a request
//	instant.go     which GETs package httpserver tries to answer at once
//	secureport.go  which server gets a client's TLS connection
//	records.go     sends the TLS records of a long gRPC answer together
//	grpc.go        hands connections without TLS to the gRPC server
//	sniff.go       whether a connection carries only gRPC
//	waiting.go     the client port of a member that waits for its repair
//	browser.go     keeps the pages of other sites away
package ports

// Package httpconn is what a handler can ask of a client's HTTP connection, beyond package net/http.
// The handlers of both APIs and the HTTP server meet here, so neither imports the other.
//
//	ability.go   the optional methods of connections, handlers, bodies and responses
//	pace.go      how long a client may take to read a long response
//	failover.go  refusals that make Patroni and python-etcd try the next member
package httpconn

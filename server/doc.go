// Package server runs Pando inside a Go program, as etcd's package embed does.
//
// To embed a server, give its flags to [config.Parse], and the result to [Start]. Start returns
// before the server accepts writes, so wait for [Options.Settled], which also reports the client
// URLs. With port 0 in the listen URLs, the system chooses free ports. Call [Process.Close] to stop
// the server. The example of Start shows all steps. Only these names stay compatible.
//
// Importing the package turns off gRPC's log, and changes the versions in etcd's package
// api/v3/version, for the whole process.
//
// The package builds a member or a proxy out of its parts, in order, and closes them in reverse.
//
//	start.go    a member or a proxy, as the data directory says
//	supervisor.go  a damaged member waits for its repair, and starts again
//	build.go    the parts of a member, and how it stops
//	open.go     from the replayed log to serving keys
//	roster.go   answers to raft's questions about the members
//	v2.go       what the v2 API gets of the parts
//	v3.go       what the v3 API gets
//	access.go   the view of both APIs' users and roles
//	watches.go  has quiet watches check their rights
//	proxy.go    the parts of a proxy
//	process.go  what both have: ports, goroutines, and an end
package server

// Package server builds a member or a proxy out of its parts, in order, and closes them in reverse.
//
//	start.go    a member or a proxy, as the data directory says
//	supervisor.go  a damaged member waits for its repair, and starts again
//	build.go    the parts of a member, and how it stops
//	open.go     from the replayed log to serving keys
//	roster.go   answers to raft's questions about the members
//	v2.go       what the v2 API gets of the parts
//	v3.go       what the v3 API gets
//	proxy.go    the parts of a proxy
//	process.go  what both have: ports, goroutines, and an end
package server

// Package keysapi serves every route that shows or changes v2 keys. It reads Views, registers watchers
// and proposes commands, but cannot manage members or users. Of httpapi, it imports gate, parse and wire.
//
// A request takes these steps:
//
//	handler.go     what the package needs of a member, and its options
//	keys.go        ServeKey parses the request, admits it, executes it and finishes it
//	request.go     the one value for each request, and its kind
//	rights.go      the rights that a request needs for its keys
//	write.go       a write goes through the log; held.go does that without a goroutine
//	read.go        a read shows a key or a listing of a View
//	watch.go       a watch waits for events; stream.go makes one chunk of each event
//	encoder.go     sends the response in bounded memory; encode.go and headers.go have its format
//	errors.go      turns an error into a response
//	observe.go     metrics, spans and the log of slow requests
//	ttl.go         the time by which TTLs begin and are shown
//
// Pando adds these parameters and routes to etcd's:
//
//	additions.go   the table of added parameters
//	shape.go       pages and other partial listings; find.go searches
//	bookmark.go    heartbeats and Server-Sent Events; leaderless.go ends them at a member that is cut off
//	tag.go         ETags of reads; conditions.go has If-Match and If-None-Match for writes
//	raw.go         /v2/raw, for values without JSON; rawwait.go waits for a key
//	txn.go         /v2/txn, for several keys at once
//	past.go        /v2/past, for earlier states
//	self.go        /v2/self, for the keys that are mapped to a client's address
//	reach.go       the requests and mappings that reach a key, for /v2/access
//
// Keys have the prefix /1 inside the store. Package parse adds the prefix, and the encoder removes it.
package keysapi

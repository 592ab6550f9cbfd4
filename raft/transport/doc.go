// Package transport carries raft messages between the members of a cluster, in etcd's wire
// protocol, so that a member may be Pando or etcd. The streams are etcd's own rafthttp; what
// faces the network in front of it is ours.
//
// # What it promises
//
//   - Send never blocks. A message may be lost; a loss that is noticed is reported to the Handler as an unreachable member. A proposal is
//     delivered once at most, anything else perhaps twice, if its receiver had been silent.
//   - The Handler gets only messages that a known member sent to this one, and that hold together in themselves: no message
//     types that belong inside a process, entries without a gap, conf changes that can be decoded, snapshots with a
//     plausible configuration. What depends on this member's own log it cannot know.
//   - Bodies are bounded: 64 MiB for a message, and one snapshot at a time. What waits for a Pando that does not read is, too: 32 MiB.
//   - Broken is called within milliseconds when the process of a peer that is Pando ends, however it ends. It is not called
//     for a connection that was only reset.
//   - After Stop the Handler and the callbacks are not called again.
//
// # What it asks of its caller
//
//   - The methods of the Handler and the callbacks do not block for long and do not call the Transport. Process may: it waits as
//     long as its context lasts, and whatever it leads to may send messages and change peers.
//   - A message that was given to Send, and all it points to, is not changed any more.
//   - HTTP is mounted on a server without read and write timeouts (the streams and the presence connections are open for
//     as long as both members live), and with a timeout for headers. Stop comes before the server's Shutdown, which waits
//     for those connections.
//
// # The peer port
//
//	POST /raft                          one message                        post.go
//	GET  /raft/stream/{message,msgapp}/ rafthttp's streams, members only   guard.go
//	POST /raft/snapshot                 a snapshot as a stream             receive.go
//	GET  /raft/presence                 held open between Pandos, with the presence.go, stream.go,
//	                                    messages to who has asked for it   listen.go
//	GET  /raft/probing                  rafthttp's, open to everybody
//
// A member acts only on responses that name its cluster, because any server may have a peer's address. That stops
// accidents, but no forger: rafthttp ends the process on a stream that cannot be decoded. That is why the peer port
// belongs into a network of its own or behind mutual TLS.
//
// # Goroutines
//
// Stop waits for all that can reach the Handler, a callback or a connection. What rafthttp leaves to itself (two dispatchers
// per peer) ends by itself right after, touching nothing.
//
// # Other files
//
//	transport.go     Transport, its start and its stop; config.go has what it needs
//	peers.go         the peers, and which way a message takes to each
//	batches.go       drops a repeated proposal while a copy is on its way
//	carries.go       whether entries are still on their way to a peer
//	slot.go          which snapshot is received
//	sendsnapshot.go  streams a snapshot to a peer
//	ask.go           questions between members, outside raft
//	client.go        the HTTP clients for those
//	responder.go     turns responses from outside the cluster into errors
//	conn.go          connections with deadlines; body.go limits request bodies that stall
//	receiver.go      passes incoming messages to the Handler
//	check.go         refuses messages that would harm raft
//	etcd3.go         peers that run etcd 3
//	version.go       which versions may talk to each other
//	goodbye.go       tells a stop from a crash
//	quiet.go         keeps rafthttp from flooding the log
//	connected.go     whether a peer is connected, and why a connection failed
//	admit.go         applies the rule of package admission to a request
//	meter.go         counts bytes, and times round trips
//	clocks.go        compares the clocks of the peers with this one
package transport

// Package server runs a member of a cluster, or a proxy. It puts the other packages together,
// writes what a member has to write by itself, and starts and stops everything in order.
//
//	start.go             starts a member or a proxy, as the data directory says
//	server.go            a member: its start, its end, and what httpapi.Server asks for (Do, Watch, View)
//	members.go           changes of the membership, proposed by this member if it leads
//	members_handover.go  the same changes, handed to the member that leads
//	members_refusal.go   why one is refused, and how each API says so
//	members_voting.go    voters and read replicas of a self-managed cluster
//	peers.go             connections to the other members, as the tree lists them
//	routes.go            where each of them is dialled; peerport.go has what they may ask
//	rollcall.go          runs packages rollcall and founding
//	discovery.go         what the log says about a discovery service
//	enrollment.go        members of --init and --join
//	housekeeping.go      what a member writes by itself, and the clock that keys expire by
//	equal.go             comparing this member with the others, and its quarantine
//	missingkeys.go       a member without etcd's database asks whether the others have it
//	access.go            the guard, and the restrictions that a takeover inherits from etcd 3
//	admission.go         proposing a request only under the rules that admitted it
//	audit.go             who changes keys and who causes load
//	budget.go            what the clients of both APIs may hold together
//	health.go            what /health and /readyz report
//	absent.go            members that have never been started when the v3 API opens
//	v2v3.go              refusing a directory whose v2 keys etcd has kept in v3
//	collector.go         the garbage collector during a start
//	mixed.go             members that are etcd 2.3
//	beside.go            members that are etcd 3; members_etcd3.go has changes of the membership there
//	observe.go           metrics and statistics; overview.go has those of the page
//	tracing.go           OpenTelemetry's traces
//	v3*.go               etcd's v3 API (package v3), and the adapter through which it uses the member
//	shares.go            how a directory begins to be shared; shareroom.go has the room that shares take
//	lastsnapshot.go      after shared writes: etcd is locked out until the snapshot at a stop
//	backup.go            a backup on its way to a client
//	autobackup.go        the member's own, scheduled backups
//	past.go              earlier states, and what members ask each other about them
//	leaderwatch.go       who leads, and when that changes
//	proxymode.go         a proxy
//	service.go           what both have in common: ports and an end
package server

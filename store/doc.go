// Package store is the state machine: commands of the log go in one by one, each gives the same event or the same error
// on every member, as etcd 2.3.8 would give it.
//
// It promises
//   - to be deterministic: no decision depends on a clock, a goroutine, I/O or the order of a map. Time comes in
//     commands; Options.Now only fills the TTL that events show;
//   - that a command which fails changes nothing but the counters, and takes no index;
//   - that readers hold no lock and disturb nobody: a View is one moment, whole, and never changes.
//
// It asks of its caller
//   - that one goroutine at a time, the apply goroutine, calls Apply, ApplyMember, Publish and Notify, and installs a snapshot
//     between batches. Another one may be it for the next batch. The other methods may be called from anywhere;
//   - the order of a batch: Apply and ApplyMember, Publish, answer the proposers, Notify.
//
// # The way of a command
//
//	command.go   Command, one entry of the log; codec.go reads and writes it as etcd does
//	apply.go     Apply finds out which operation a command means
//	write.go     set, create, update and compareAndSwap; remove.go deletes and expires
//	atomic.go    several commands, all or none
//	expiry.go    the schedule of nodes with a TTL, and the steps in which they expire
//	event.go     commit takes the next index and keeps the event for Publish
//	store.go     Publish shows a batch to readers, Notify tells the watchers
//	view.go      View, the state that readers see
//	quiet.go     whether a watch from before the history has missed an event
//	replay.go    Replay is Apply for entries whose results nobody waits for
//	abridge.go   a store that keeps digests in place of values, for replays of the past
//	replaced.go  how much memory an old View may keep
//
// members.go applies membership changes, which it writes into the tree as etcd does, and cluster.go reads
// them back. attributes.go has what a member publishes about itself.
// level.go says by which rules the members apply entries, and etcd3.go where etcd 3 differs.
// beside.go has the mark of a cluster in which etcd 3 may be a member, voting.go the settings of a self-managed one.
// errors.go has the v2 error codes, stats.go the counters.
// share.go has what package share needs, and pendingshare.go the progress of a share that is being copied.
// sharerecord.go remembers shares beyond a run of etcd, and the copies that their ends have removed.
// digest.go hashes the state, so that members can compare it.
//
// image*.go writes the state into a snapshot. restore*.go reads one, and install.go puts it in the place of
// the state; scan.go reads one without keeping it.
//
// # The state
//
// The state is one tree (package tree), the order in which its nodes are due (package ttl), the etcd index, and the
// counters; the history of events is kept by package eventhistory. Everything etcd has is in the tree: the cluster's
// records below /0, the keys below /1, users and roles below /2.
//
// # Why it is so
//
// Members of different versions apply the same log, so the same commands have to give the same indexes,
// events and failures in every version. Apply therefore does what etcd 2.3.8 does, accidents included.
// Where Pando differs on purpose, it differs in package httpapi or in how watches are delivered, and
// docs/reference/compatibility.md says so.
package store

// The parts of the tree.
const (
	clusterPrefix = "/0"
	keysPrefix    = "/1"
	authPrefix    = "/2"
)

// Package raft is Pando's replication engine: a log of proposals that the members of a cluster
// agree on, durable in a write-ahead log and applied in one order to a state machine. It wraps
// go.etcd.io/raft/v3, which is always imported as etcdraft, and knows the state machine only
// through the StateMachine interface. docs/dev/raft.md lists the rules that it adds to the library.
//
// # Usage
//
// Start opens or creates a data directory, restores the newest snapshot and begins to replay the
// log. The caller then
//
//  1. shows nothing of the state machine to clients before Ready is closed;
//  2. passes each message from another member to Process, and each snapshot to ReceiveSnapshot;
//  3. says with ConnectionLost, ReportUnreachable and ReportSnapshot what did not get through;
//  4. ends when Done is closed: the node stops by itself after a failed write or sync, because a page that failed to sync may
//     be gone, and after its removal from the cluster. Err says why;
//  5. calls HandOver before a planned stop, and Close in any case.
//
// ProposeTimed returns a result when the entry is on disk on a quorum and applied here.
// ErrTooManyRequests, ErrDiskFull and ErrTooLarge mean that the proposal never entered the log; any
// other error leaves its outcome unknown. ReadIndex returns when everything that was committed
// before the call has been applied here, so that a following read is linearizable. ChangeMembership
// adds, moves and removes members.
//
// # A write
//
//	caller      queues the proposal and runs the loop               proposals.go
//	loop        steps it into the RawNode, or forwards it           submit.go, forwarding.go
//	disk        writes and syncs the batch that it is in            disk.go, raft/wal
//	outbox      sends the batch to the others at the same time      outbox.go
//	loop        hears that a quorum has it: it is committed         loop.go
//	applier     applies and publishes the batch, wakes the caller   apply.go
//
// # A membership change
//
//	caller      hands the change to the loop and waits              membership.go
//	loop        queues it, checks that a quorum would be left       changes.go
//	disk        writes it like any other entry                      disk.go
//	applier     asks the state machine whether it is valid          confchange.go
//	loop        makes it in the RawNode                             confchange.go
//	disk        syncs the commit index that covers it               disk.go
//	loop        answers the caller                                  changes.go
//
// # Files
//
//	node.go             Node: starting, stopping, status
//	config.go           Config, what a node needs from outside, bounds, errors
//	roster.go           what a node asks about members
//	environment.go      the clock and the waits that the simulation replaces
//	open.go             from a data directory (package raft/recovery) to a node
//	loop.go             the loop: its parts, and what it does in a round
//	view.go             what the parts may read and call
//	messages.go         whether a message reaches the library, or leaves this member
//	outbox.go           messages that wait for the end of a round
//	underway.go         entries that are on their way to a follower
//	runner.go           who runs the loop
//	serve.go            its own goroutine: timers, ticks, what is rare, the end
//	clock.go            when a tick is due
//	startup.go          when a member is ready
//	liveness.go         which members answer
//	disk.go             the write-ahead log
//	todisk.go           what the loop gives the disk, and what a slow or full one means
//	log.go              the entries in memory
//	unapplied.go        the entries that wait to be applied, for callers that cannot wait
//	apply.go            the state machine, and how batches are applied and published
//	proposals.go        proposals, and those who make them
//	queue.go            proposals that the loop has not taken yet
//	submit.go           how it takes them
//	groupcommit.go      how long they wait for more, on a busy machine
//	waiters.go          proposals whose callers want to know what came of them
//	forwarding.go       proposals to the leader, across elections and lost messages
//	fences.go           proposals that must not follow a change of the rules
//	stall.go            writes that wait, while none gets through
//	reads.go            linearizable reads
//	readpace.go         when the reads of distant members overlap
//	membership.go       changes of the members, for those who ask for them
//	changes.go          how they queue, are proposed and answered
//	confchange.go       how they are applied
//	selection.go        the leader of a self-managed cluster chooses who votes
//	election.go         when a member campaigns
//	failover.go         elections that begin when the connection to the leader breaks
//	handover.go         how a leader gives the lead away
//	recall.go           entries from before the snapshot, where no snapshot can be given
//	rollback.go         a log that lacks what its member has acknowledged
//	discarded.go        copies of the entries that a leader replaces
//	compat.go           what the members' programs allow
//	switching.go        a new RawNode, when that changes
//	restricted.go       entries that older programs must not get
//	writesnapshot.go    snapshots written to disk
//	idlesnapshot.go     early ones, when writes pause
//	latesnapshot.go     late ones, when the event history is heavy
//	sendsnapshot.go     snapshots sent to members that lag behind
//	receivesnapshot.go  snapshots received from the leader
//	scrub.go            reading the files again, and replacing damaged ones
//
// The tests run real nodes; simulation_test.go runs whole clusters on one goroutine, with a clock,
// a network and disks that a seed decides about, and testdata has stories told by them.
//
// # Goroutines
//
// A Node owns these, all of which Close waits for:
//
//   - The loop owns the RawNode and never waits for the disk or the state machine. Callers run it themselves, because waking
//     another goroutine costs more than most of its rounds. Its own goroutine has the timers and what is rare.
//   - The disk goroutine owns the write-ahead log. One append is in flight, which is one write and at most one fdatasync.
//     Meanwhile proposals queue, and the next append has them all.
//   - The apply goroutine owns the state machine. A few small entries are applied by whoever runs the loop when they are
//     committed.
//   - The snapshot goroutine writes one snapshot at a time from an immutable image and stops nobody.
//   - A leader has a sender goroutine for each member that needs a snapshot.
//
// # What is on disk
//
// A member directory holds wal/ (package raft/wal) and snap/ (package snapshot) in the format of
// etcd 2.3. A batch is durable when its fdatasync has returned, and only then are the responses
// sent that depend on it. The commit index is written before anybody sees what it commits, or with
// the next batch if one is being synced. It is not synced by itself: after a power cut it may be
// behind, never ahead.
//
// # Why it is so
//
//   - A snapshot is due when the log has grown by a third of the last snapshot, but by 32 MiB at
//     least. So snapshots cost each write the same however large the state is. An eighth is enough
//     when writes pause.
//   - A member that lags behind gets the newest snapshot file from the leader's disk, or a new one if
//     the log in memory does not continue it. The leader keeps the log from there on until the member
//     follows it, up to 256 MiB.
//   - An idle member wakes for heartbeats and little else: see the type clock.
//   - A lone node campaigns at once. A member of a cluster waits until the leader says what is
//     committed, because its own stored commit index may lag behind what it has shown before. After
//     three election timeouts without a leader it shows its own state, unless it has never caught up.
package raft

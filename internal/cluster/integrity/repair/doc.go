// Package repair replaces a member that is damaged, emptied, rolled back or quarantined.
//
//  1. Package bootstrap says that the member needs a repair. An Applicant asks the leader until it agrees.
//     A member with damaged files has stopped by then. A quarantined member keeps voting until the
//     leader has removed it at its own request, and then stops and asks a second time.
//  2. The leader's Service logs a vacancy, removes the old ID, and adds a new one as a learner.
//  3. The Journal notes the new ID, and the old files move to member.damaged.
//  4. The member starts as any joiner does. When it has caught up, its SelfRepair ends the repair.
//
// It promises
//   - that an ID is used with one log only: a process that has not reached step 3 takes its new ID with it,
//     and the next one begins again;
//   - that no file moves before step 2 is committed, and that only an earlier member.damaged is removed;
//   - that empty members found a cluster only if all of them are empty.
//
// Quarantined members still vote, so one healthy voter is enough to repair all of them. They send no
// snapshots, so that voter must lag by no more than the 5,000 entries that they keep in memory.
//
// # Files
//
//	rules/        whether a repair may begin
//	cause.go      which errors a repair cures
//	refounded.go  the error of a single server that belongs to an earlier cluster
//	applicant.go  step 1, and the route on the peer port
//	service.go    step 2
//	self.go       step 4, and step 1 for a member that still runs
//	journal.go    what a member remembers outside member/
//	aside.go      moving the old files
package repair

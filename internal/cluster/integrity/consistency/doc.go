// Package consistency has the members of a cluster prove that they hold the same data.
//
// A member proposes a checkpoint (store.Checkpoint) when it starts, and when it has seen none for
// a while. Each member that applies it freezes both halves of its state, hashes them beside the
// writers, fetches the others' reports for that index, and judges. No member takes orders: it is
// quarantined only by its own verdict. A member that does not report is no evidence for anything,
// and one whose state came in a snapshot is none until it has seen a round without a dispute.
//
// A newer checkpoint ends the round of an older one. So one state is hashed at a time, and members
// that start together, or catch up, all arrive at the last checkpoint. A v3 database that nobody
// has written to is read again only once an hour.
//
// # Usage
//
//  1. New comes before anything is applied, and Checkpoint is called for each checkpoint that is
//     not replayed.
//  2. Start comes when the data directory is locked, before clients are answered.
//  3. FirstCheck comes when the log has been replayed, before keys are served.
//  4. Copying comes before a snapshot from another member is received.
//  5. Close comes before the database is closed.
//
// # Files
//
//	checker.go   the Checker, and what the member asks it
//	schedule.go  when checkpoints are proposed
//	round.go     from a checkpoint to a verdict: hashing, and acting on the result
//	exchange.go  reports between members
//	judge.go     what follows from the reports
//	damage.go    a database that is damaged, whatever the others say
//	file.go      the stored verdict
package consistency

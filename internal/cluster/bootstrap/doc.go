// Package bootstrap decides which cluster a member is in, and which member it is.
//
// Decide is the only judge. It is a pure function of what the directory holds, what the flags say
// and what the peers answer. A start asks it whenever it has learned more:
//
//  1. Prepare asks before a port is bound. It makes the CA, joins by a token, or restores a backup.
//  2. Start.First asks if the log turns out to have no entry. It finds the IDs for a new log.
//  3. Package rollcall asks once the log is replayed and the peers have answered, and after each
//     later roll call.
//  4. Start.Applicant asks if the member's data turns out to be damaged.
//
// Whether the files of a log are whole and belong together is a matter of package raft/recovery.
//
//	facts.go     what Decide goes by
//	decide.go    the table of cases
//	look.go      the facts of the directory
//	prepare.go   step 1; restored.go makes a member of a backup
//	first.go     step 2; join.go finds this member in the cluster of --initial-cluster
//	repair.go    what becomes of a member that has ended with damage
//	disks.go     looking at the disks again
//	discovery.go the service of --discovery
//	takeover.go  what refuses a directory of etcd 3, before it is touched
//	force.go     --force-new-cluster acts once, and not against a quorum
//	unreplicated.go  how an only voter knows later that it is an old copy
package bootstrap

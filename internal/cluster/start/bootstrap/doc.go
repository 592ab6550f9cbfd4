// Package bootstrap decides which cluster a member is in, and which member it is. A start decides
// at four moments, each from what is known by then:
//
//  1. Before a port is bound, Prepare makes the CA, joins by a token, or restores a backup.
//  2. If the log turns out to have no entry, Start.First finds the IDs for a new one.
//  3. Once the log is replayed, package rollcall judges the peers' answers.
//  4. If the data turns out to be damaged, Start.Applicant says whether to ask for a repair.
//
// One rule holds at all of them: on doubtful evidence, destroy nothing, keep serving where that is
// safe, and look again. Package raft/recovery checks that the files are whole and belong together.
//
//	look.go          what the directory holds
//	prepare.go       moment 1; enroll.go for --init and --join, restored.go for a backup
//	first.go         moment 2; join.go for an existing cluster, discovery.go for --discovery
//	bucket.go        --restore at moment 1, and no empty cluster where a bucket has backups
//	unreplicated.go  how an only voter knows at moment 3 that it is an old copy
//	oldcopy.go       what becomes of an old copy that later members have found
//	repair.go        moment 4
//	disks.go         looking at the disks again
//	takeover.go      what refuses a directory of etcd 3, before it is touched
//	force.go         --force-new-cluster acts once, and not against a quorum
package bootstrap

// Package bootstrap decides which cluster a member is in, and which member it is.
// docs/dev/identity.md lists each decision of a start, with its facts and its function.
//
// One rule holds for all of them: on doubtful evidence, destroy nothing, keep serving where that is
// safe, and look again. Package raft/recovery checks that the files are whole and belong together.
//
//	look.go          what the directory holds
//	prepare.go       before the log opens; enroll.go for --init and --join, restored.go for a backup
//	order.go         what `pando recover` and `pando rejoin` have ordered; rejoin.go for the checks of the latter
//	first.go         the IDs of an empty log; join.go for an existing cluster, discovery.go for --discovery
//	found.go         whether an empty cluster may begin
//	bucket.go        --restore, and no empty cluster where a bucket has backups
//	unreplicated.go  how an only voter knows at a roll call that it is an old copy
//	oldcopy.go       what becomes of an old copy that later members have found
//	repair.go        whether a member that has ended asks for a repair
//	disks.go         looking at the disks again
//	takeover.go      what refuses a directory of etcd 3, before it is touched
//	force.go         --force-new-cluster acts once, and not against a quorum
package bootstrap

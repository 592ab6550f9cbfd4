// Package backup works on data that no server needs to run for: it makes a member of a backup, copies a data directory as
// etcd's client does, and reads logs.
//
// A backup is a .snap file as `pando backup` fetches it from a server: a consistent state with all keys, their expirations,
// users and roles. Restore makes one member of a new cluster out of it. All members are restored from the same file, with the
// same list of members; they then begin in the same state, as if they had just installed that snapshot.
//
// # Files
//
//	restore.go       a backup becomes a member
//	order.go         what `pando recover` and `pando rejoin` leave for the next start
//	earlier.go       no restore goes back behind an earlier restore
//	stopped.go       the directory of a stopped member becomes a backup
//	unpack.go        backups that are packed, or come through a pipe
//	selfmanaged.go   what follows if it is of a cluster made with --init
//	access.go        the warning that old passwords and certificates count again
//	etcdsnapshot.go  files of `etcdctl snapshot save`
//	inspect.go       what a backup or a directory holds
//	keys.go          the keys of a backup, for an undo
//	directory.go     copying and loading a data directory
//	replay.go        applying its log with the server's state machine
//	forward.go       applying later entries to a backup
//	log.go           the log as text; logv3.go has the v3 requests, logfilter.go finds a key's writes
//	durably.go       files that are whole or absent
//	scratch.go       a place for working copies
//
// The packages below this folder serve a running member: autobackup writes scheduled backups, offsite
// keeps backups in a bucket, and past keeps earlier states for an undo.
package backup

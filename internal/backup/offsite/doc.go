// Package offsite keeps continuous, encrypted backups in a bucket, and restores from them.
//
//	PREFIX/000123-20261229T013156Z-MARK-RANDOM/   one chain
//	  about.age                      the format, the members, the CA and the writer's --restore
//	  base.age                       a file of `pando backup`
//	  log-0000000000004711.age       committed entries from that index on
//	  alive-0000000042.age           a sign of life: nothing was committed up to its time
//
// A chain is a full backup and the log after it, and needs no other chain. The numbers give the
// order. The chains with one founding mark are a timeline. A leader writes only chains that it has
// begun, and never changes an object, so the store needs no locks and no conditional writes.
//
// It promises
//   - that no write waits for the store;
//   - that a chain which has its base also has all that the chain before it has;
//   - that a restore gives the state that was asked for, or fails and names times that work.
//
// # Files
//
//	url.go          the URL and its parameters
//	secrets.go      the keys and the credentials
//	store.go        what a store has to do, and a directory as one
//	s3.go           S3 as a store
//	proof.go        which responses count as those of a store
//	bucket.go       encrypted objects that state their names
//	upload.go       an object on its way to the store
//	format.go       the names and the contents of a chain's objects
//	writer.go       the Writer: who writes, and how that is going
//	points.go       when the member reached which state
//	leader.go       one term of a leader, and the upload of its log
//	begin.go        beginning a chain
//	retention.go    which chains stay, and removing the others
//	catalog.go      which chains a bucket has
//	fetch.go        from a time to a backup file
//	restore.go      from that file to a data directory
//	survey.go       what the newest chains say about their cluster
//	start.go        whether a start on an empty directory restores, joins, waits or refuses
package offsite

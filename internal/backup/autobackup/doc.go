// Package autobackup has a member back itself up at intervals.
//
// Each round confirms that the member is up to date, and compares a fingerprint of its data with
// that of the newest backup. If they are equal, that file is verified again and nothing is written.
// Otherwise a new file is written and verified, and only then are old ones removed. Either outcome
// is a success: a verified backup holds the current data.
//
// A backup is named
//
//	pando-20261218T051202Z-node1-3fa9c2d1e07b-000017.snap
//	      time             name  series       number
//
// The series is random and kept in the data directory. A member removes files of its own series
// only. Member and cluster IDs would not do: they follow from URLs, so two clusters can have the
// same, and so has a member that lost its disk and needs the old files most. The numbers give the
// order, whatever the clock does. A member that differs from the others writes a second series,
// whose name ends with "-differs".
//
// # Files
//
//	schedule.go     the Schedule: when a round is due
//	round.go        one round
//	fingerprint.go  whether the data has changed
//	series.go       the files of this member, and the record of them in the data directory
//	room.go         leaving room for the log on a disk that it shares with backups
package autobackup

// Package audit records who changed what, and answers `pando history` and `pando top` for a cluster.
//
// Every member records each change as it applies the log (see internal/member/machine), so a change is
// known even if the member that took the request is gone or keeps no records. Log entries do not say
// who sent them. The member that proposes one calls Log.Expect, and finds the client again by the
// entry's ID. A refused request has no entry: the APIs report it with Log.Refused.
//
// A record has the same Position on all members. A Cluster merges their records by it, and prefers
// the copy that names the client.
//
// # Gaps
//
// Each block of changes says which span of the log it covers. A gap is a part of the log that no
// member's blocks cover. That one rule finds whatever has lost records: a crash, a full disk, a full
// queue, a damaged file, a snapshot from the leader, a time without recording, or old age.
//
// # What it promises
//
//   - No method that a request or the apply goroutine calls waits for a file.
//   - The files take Options.Size at most, and queues a few megabytes. Each track has its own part of
//     both, so renewals and refusals push out only their own kind.
//   - Records have names, but no values, passwords or tokens.
//   - A member gives its records only to a member that confirms, at its own peer URL, that it asks.
//
// A record is written within flushPause, and so survives the death of the process from then on. It
// is durable only after Close: a sync would make the write-ahead log wait for the disk.
//
// # Files
//
//	record.go   what is recorded, and its encoding
//	callers.go  who has proposed which entry
//	refusals.go requests that were not allowed
//	log.go      tracks, their queues, and the goroutines that empty them
//	block.go    records as they are queued and stored
//	files.go    the files of a track, and their bound
//	line.go     a record in JSON
//	stream.go   --audit-log
//	page.go     one member's answer to a query
//	cluster.go  how members ask each other
//	history.go  merging their pages, and finding gaps
//	latest.go   the newest records, without a search of all
//	warnings.go collecting the members' recent warnings for `pando status`
package audit

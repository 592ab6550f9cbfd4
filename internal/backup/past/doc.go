// Package past gives a member its earlier states. It stores no keys of its own: an earlier tree of
// the v2 API is a snapshot with the log after it, replayed through package machine. The v3 API has
// its revisions, and needs only to learn which one was current at a time.
//
// It keeps four things in the directory member/past, all of which can be lost without harm:
//
//	*.snap, *.wal  files that a start no longer needs, moved here in place of being removed
//	*.entries      in place of log segments that are mostly v3 requests: what a replay needs of them
//	*.marks        when the member reached which index and revision
//	*.records      what v3 requests did to shared directories, which the log alone does not say
//
// It promises
//   - that a state is one that a reader could have seen. Each replay is checked against a milestone, and
//     one that does not arrive there is refused;
//   - that a write waits for nothing but a milestone in memory and the renaming of a file;
//   - that the files stay within Options.Bytes, and give way when the disk fills up;
//   - that a replay is charged to its request, and ends with it.
//
// It leaves the check of rights, and the number of requests at a time, to its caller.
//
// # Files
//
//	past.go        Past, and the goroutine that writes and removes its files
//	journal.go     the format of milestones, records and extracts
//	milestones.go  from a time to an index and a revision
//	files.go       the snapshots and log segments, wherever they are
//	extract.go     the log without the v3 requests that leave the tree alone
//	prune.go       which files stay
//	replay.go      the tree at an index
//	scope.go       which of its values are kept
//	timed.go       shared keys that expire through the other API
package past

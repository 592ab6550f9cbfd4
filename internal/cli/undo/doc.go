// Package undo puts a directory of either API back as it was, as an ordinary client: it reads the
// directory then and now, plans the writes that make up the difference, and makes each of them
// conditional on what it has read.
//
// It promises
//   - that a key which changes after the plan was made is left as it is;
//   - that a key with a TTL or a lease, then or now and in either API, is left alone;
//   - that no key is removed from a directory which has been shared since;
//   - that a plan which was carried out in part leaves a directory for which another plan can be made.
//
// A plan is in memory: both sides for v2, and their difference for v3.
//
// # Files
//
//	moment.go  what people type for a moment
//	read.go    a directory at a moment, with what expires in it
//	plan.go    the difference
//	apply.go   the writes
//	history.go asks whether the audit history has changes since a moment
package undo

// Package rollcall keeps a member sure of who and where it is, and of where the others are. A roll
// call greets peer ports (package peer), and some of them call back before they reply. It shows
//
//   - a second process with this member's ID, or a cluster that was founded again;
//   - that the others cannot reach this member;
//   - who is missing from a quorum, and who has joined while this member was away;
//   - in a self-managed cluster, who has moved. The connections follow at once, so members find a
//     quorum before their log has the new addresses.
//
// A member calls the roll at its start, while it has no leader, and while the member list has other
// URLs for it than its own. Otherwise a self-managed member greets one other member now and then.
//
//	monitor.go  when the roll is called, and what follows
//	call.go     one roll call
//	judge.go    whether the member has to exit, or must not vote
//	answer.go   the reply to another member's greeting
//	unknown.go  greeting a sender that the log does not name
//	earlier.go  how a single server learns of its earlier cluster
//	oldcopy.go  how a sole voter learns that its cluster has continued without it
//	report.go   what the log says
package rollcall

// Package clock keeps the agreed time of a cluster, by which v2 TTLs are stamped, shown and ended.
// It promises that a minority of wrong clocks changes the length of no TTL.
//
// Each member counts the agreed time on its monotonic clock. Nothing is stored or logged.
//
//  1. A follower asks the leader for the time every few seconds. The answer carries a permit, with
//     which it may stamp TTLs for a while. A jump of its wall clock ends the permit, because a
//     suspension, which stops the monotonic clock, looks the same.
//  2. A new leader asks the voters, and continues their time. If none has one, it begins with the
//     clocks of the majority.
//  3. The leader follows the drift of those clocks. If a quorum of them agrees on another time, it
//     steps there, and the running TTLs change by as much. A step begins an epoch, and the new time
//     is used once a quorum has dropped the old one.
//
// A leader goes by its wall clock while it is the only voter, or another runs etcd or a release
// before 1.3, which stamp by their own clocks. If one of those leads, every member does.
//
//	state.go   what a member knows of the time, and how it follows
//	leader.go  what the leader decides
//	clock.go   the time for callers
//	rounds.go  the calls between members
//
// The first two read no clock and do no I/O.
package clock

// Package share keeps a directory of the v2 API equal to keys of the v3 API: v2's /service/a is
// v3's key /service/a.
//
// It promises that a write on either side is one step on both, and that nothing is written which
// the other side cannot hold. It asks of its caller
//   - that only the apply goroutine calls a Sharing, unless a method says otherwise;
//   - that each record is stored with the effect of its entry, for Sharing.Again: the v3 side cannot
//     carry out an entry twice;
//   - that it calls Sharing.Publish before the v3 side shows an entry. Nothing else here publishes.
//
// # Large directories
//
// A small directory is shared by one entry. A large one is shared in steps, each an entry that
// handles a bounded number of keys in byte order. The store.PendingShare is part of the replicated
// state, so any member can propose the next step, also after a crash. One share is pending at a time.
//
// Whatever may refuse the share is checked in a pass of its own, before anything is copied. Clients
// go on writing to the side that is kept: the keys that were copied are shared already, and a later
// step finds the others. Their writes to the other side get ErrBusy, because a step would undo them.
//
// # Files
//
//	paths.go    which keys are shared
//	state.go    the v2 side at one moment
//	walk.go     both sides in the order of their keys
//	foresee.go  what a command would write, for the check of room
//	expiring.go which shared keys lie below a TTL
//	admit.go    which v3 transactions are refused
//	tov3.go     what a v2 command changes on the v3 side
//	tov2.go     what a v3 transaction changes on the v2 side
//	record.go   how such changes are recorded and replayed
//	begin.go    beginning a share in one entry
//	steps.go    beginning one in steps
//	end.go      ending one, unless a key would lose its expiry
//	pending.go  what other writes mean meanwhile
package share

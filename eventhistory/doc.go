// Package eventhistory keeps the bounded window of past events and lets watchers wait for the next one.
//
// It promises
//   - that a watch which starts at X-Etcd-Index+1 of a read, or at modifiedIndex+1 of the last event, misses nothing and
//     gets nothing twice (docs/dev/spec/keys.md, section 15);
//   - that no watcher has a queue. One that waits is parked and has no position: it has seen whatever was published. It is
//     handed the pointer to its event, so a one-shot watcher answers from it however late it gets to run. Only a stream
//     that is behind reads from the window, and only such a stream can be cut, when the window has passed it;
//   - that a stream which keeps reading gets all of a batch, also of one that is larger than the window, if it fits
//     the bound in bytes;
//   - that a write costs the same whoever waits elsewhere: parked watchers are found by path, in a tree of watched paths,
//     and only those are looked at that the event is for. Closing a watcher takes constant time.
//
// It asks of its caller
//   - that one goroutine at a time, the one that applies, calls Publish, Notify and Restore. Any goroutine may call the rest;
//   - that indexes are consecutive: every index of the store has one event;
//   - that paths are clean: absolute, no trailing slash, no empty element. "/" is the root.
//
// # The way of an event
//
//	hub.go       Watch registers a watcher; Publish adds the events of a batch to the window
//	window.go    the ring of past events; event.go says what an event is
//	overflow.go  the events that a large batch has pushed out of the window, while streams need them
//	points.go    the tree of watched paths, which finds the watchers of an event
//	deliver.go   Notify hands events to parked watchers; advance searches the window for those that are behind
//	match.go     which events a watcher gets; filter.go finds the blocks of the window that have none
//	watcher.go   Poll, by which a watcher gets its events
//	restore.go   the window after a snapshot was installed; collect.go chooses its events
//	resume.go    accepts watches again after Stop
//
// # Order
//
// The order of a batch is: Publish, which also makes the new tree visible, then the caller wakes the writers, then Notify.
// Between the two a new watch already finds the batch in the window, and Notify does not tell it again. Nobody who was
// given an event reads a tree without it, and nobody who watches from the index of a read misses what came after.
package eventhistory

package raft

import (
	"cmp"
	"context"
	"fmt"
	"math/rand/v2"
	"runtime/debug"
	"sync"
	"time"
)

// environment is what a node needs besides files and transport: time, random numbers, and
// goroutines that wait for one another. The simulation has one goroutine and a clock of its own,
// and puts plain calls in their place.
type environment interface {
	now() time.Time
	random() uint64 // of all values alike
	inline() bool   // the next log segment is prepared by whoever needs it, not by a goroutine

	// These return ErrStopped if the node ends first.
	askLoop(*loop, confRequest) error    // nil when the loop has the question
	askDisk(*disk, snapshotRecord) error // the record's outcome
	waitForRoom(*disk) error             // nil when it is time to try again

	// aside runs slow work beside the loop. The loop then calls then, unless that is nil.
	aside(n *Node, work, then func())
	startSender(context.Context, *sender)
	both(a, b func()) // returns when both are done
	onPanic()         // deferred by the caller that runs the loop
}

// timer is a time.Timer, or one of the simulation.
type timer interface{ Reset(time.Duration) bool }

type realEnvironment struct{}

func (realEnvironment) now() time.Time { return time.Now() }
func (realEnvironment) random() uint64 { return rand.Uint64() }
func (realEnvironment) inline() bool   { return false }

func (realEnvironment) askLoop(l *loop, q confRequest) error {
	return l.n.onLoop(context.Background(), func(l *loop) { l.applyConf(q) })
}

func (realEnvironment) askDisk(d *disk, r snapshotRecord) error {
	r.answer = make(chan error, 1)
	select {
	case d.records <- r:
		return <-r.answer
	case <-d.n.stop:
		return ErrStopped
	}
}

func (realEnvironment) waitForRoom(d *disk) error {
	select {
	case <-time.After(cmp.Or(d.n.cfg.retry, time.Second)):
	case r := <-d.records:
		r.answer <- d.record(r)
	case <-d.n.stop:
		return ErrStopped
	}
	return nil
}

func (realEnvironment) aside(n *Node, work, then func()) {
	n.wg.Go(func() {
		work()
		if then != nil {
			_ = n.onLoop(context.Background(), func(*loop) { then() }) // a stopped node needs no result
		}
	})
}

func (realEnvironment) startSender(ctx context.Context, s *sender) {
	s.n.wg.Go(func() { s.run(ctx) })
}

func (realEnvironment) both(a, b func()) {
	var first sync.WaitGroup
	first.Go(a)
	b()
	first.Wait()
}

// onPanic makes a panic in the loop, or in what follows from it, the end of the process, whoever
// runs the loop: callers that answer requests recover from panics, and the engine would stand still
// in the middle of something.
func (realEnvironment) onPanic() {
	if p := recover(); p != nil {
		why := fmt.Sprintf("%v\n\n%s", p, debug.Stack())
		go func() { panic(why) }()
		select {} // nothing more happens here
	}
}

package auth

import (
	"cmp"
	"context"
	"hash/maphash"
	"net/netip"
	"runtime"
	"time"

	"golang.org/x/sys/unix"

	"pando/internal/wait"
)

const (
	// patience is how long a password waits for its check.
	patience = 5 * time.Second
	// restFactor is how long a slot stays empty after a wrong password, as a multiple of the
	// processor time of its check. The scheduler knows no priorities, so this bounds what guessing
	// costs the other clients.
	restFactor = 3
	// queueCount is how many groups of addresses take turns.
	queueCount = 64
)

// queues bound the work of bcrypt. A check needs a place in the queue of its address, and then one of
// the slots. So a client does not wait behind all the checks of another address. The limit of
// connections bounds how many wait.
type queues struct {
	seed  maphash.Seed
	slots chan struct{}
	queue [queueCount]chan struct{}
	// measure is processorTime, except in tests.
	measure func(work func()) time.Duration
}

func newQueues() *queues {
	n := max(1, min(runtime.GOMAXPROCS(0), runtime.NumCPU())/2)
	l := &queues{seed: maphash.MakeSeed(), slots: make(chan struct{}, n), measure: processorTime}
	for i := range l.queue {
		l.queue[i] = make(chan struct{}, n)
	}
	return l
}

// of returns the number of the queue of an address. The addresses of an IPv6 network share a queue,
// because one machine can use all of them.
func (l *queues) of(from string) uint64 {
	if a, err := netip.ParseAddr(from); err == nil && a.Unmap().Is6() {
		if network, err := a.Prefix(64); err == nil {
			from = network.String()
		}
	}
	return maphash.String(l.seed, from) % queueCount
}

// run calls work when it is the turn of the client at that address. If work returns false, its slot
// rests. A timer frees the slot, so the caller does not wait for that. The error is ErrBusy or that
// of ctx.
func (l *queues) run(ctx context.Context, from string, work func() (good bool)) error {
	leave, err := l.enter(ctx, from)
	if err != nil {
		return err
	}
	var rest time.Duration
	defer func() { time.AfterFunc(rest, leave) }()
	var good bool
	if cost := l.measure(func() { good = work() }); !good {
		rest = restFactor * cost
	}
	return nil
}

// enter waits for a place in the queue of an address and for a slot. leave gives both back, and
// never waits.
func (l *queues) enter(ctx context.Context, from string) (leave func(), err error) {
	timed, cancel := context.WithTimeout(ctx, patience)
	defer cancel()
	queue := l.queue[l.of(from)]
	if !wait.Send(timed, queue, struct{}{}) {
		return nil, cmp.Or(ctx.Err(), ErrBusy)
	}
	if !wait.Send(timed, l.slots, struct{}{}) {
		<-queue
		return nil, cmp.Or(ctx.Err(), ErrBusy)
	}
	return func() { <-l.slots; <-queue }, nil
}

// processorTime calls work and returns how long it had a processor. On a busy machine much more
// time passes than that. If the system cannot tell, all the time that has passed counts.
func processorTime(work func()) time.Duration {
	runtime.LockOSThread()
	defer runtime.UnlockOSThread()
	var before, after unix.Timespec
	began := time.Now()
	err := unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &before)
	work()
	if err != nil || unix.ClockGettime(unix.CLOCK_THREAD_CPUTIME_ID, &after) != nil {
		return time.Since(began)
	}
	return time.Duration(after.Nano() - before.Nano())
}

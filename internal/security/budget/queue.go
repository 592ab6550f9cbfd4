package budget

import (
	"context"
	"errors"
	"slices"
	"sync"
)

// This file bounds how many requests do one kind of work at a time, and how many wait for it.
//
// It promises
//   - that clients take turns, however many requests each has waiting;
//   - that a root goes before all others, and that no flood of theirs keeps it out of the queue;
//   - that a request leaves the queue when its context ends;
//   - that a request whose client has stopped reading loses its place when another request needs it;
//   - that a request beyond the queue is refused at once.

// ErrBusy says that a request got no place. Nothing was done for it.
var ErrBusy = errors.New("too many requests")

// QueueLimit is how many requests work at a time, and how many more may wait.
type QueueLimit struct {
	Places, Waiting int
	// ForRoot are further places, for work that lasts as long as its client likes.
	ForRoot int
}

// QueueClient is who makes a request. User and Root have been proved.
type QueueClient struct {
	Address, User string
	Root          bool
}

// Queue hands out places. Any goroutine may use it.
type Queue struct {
	limit QueueLimit

	mu      sync.Mutex
	taken   int
	waiting int           // 0 unless all places are taken
	lines   []*queueLine  // in the order of their turns; none is empty
	stalled []*queueWrite // oldest first
}

// queueLine has the waiting requests of one client, oldest first. Whoever removes one sends it a
// verdict, for which its channel has room.
type queueLine struct {
	client   QueueClient
	requests []chan error
}

// NewQueue returns a Queue whose places are free.
func NewQueue(l QueueLimit) *Queue { return &Queue{limit: l} }

// Enter waits for a place. It calls identify only if none is free, because that may check a
// password. The caller calls leave at least once. The error is ErrBusy or that of ctx.
func (q *Queue) Enter(ctx context.Context, identify func() QueueClient) (leave func(), err error) {
	q.mu.Lock()
	placed := q.take(false)
	q.mu.Unlock()
	if !placed {
		if err := q.await(ctx, identify()); err != nil {
			return nil, err
		}
	}
	return sync.OnceFunc(q.leave), nil
}

func (q *Queue) take(root bool) bool {
	if q.taken >= q.limit.Places+q.limit.ForRoot || q.taken >= q.limit.Places && !root {
		return false
	}
	q.taken++
	return true
}

func (q *Queue) await(ctx context.Context, who QueueClient) error {
	verdict := make(chan error, 1)
	if own := q.join(who, verdict); own != nil {
		select {
		case err := <-verdict:
			return err
		case <-ctx.Done():
		}
		q.mu.Lock()
		defer q.mu.Unlock()
		if i := slices.Index(own.requests, verdict); i >= 0 {
			q.decide(own, i, ctx.Err())
		}
	}
	return <-verdict
}

// join adds a request to its client's line, and returns nil if it gets a place at once. A
// full queue refuses the newest request of the longest line, and a root's only if no other waits.
func (q *Queue) join(who QueueClient, verdict chan error) *queueLine {
	q.mu.Lock()
	defer q.mu.Unlock()
	if q.take(who.Root) {
		verdict <- nil
		return nil
	}
	i := slices.IndexFunc(q.lines, func(l *queueLine) bool { return l.client == who })
	if i < 0 {
		i, q.lines = len(q.lines), append(q.lines, &queueLine{client: who})
	}
	own := q.lines[i]
	own.requests = append(own.requests, verdict)
	q.waiting++
	if len(q.stalled) > 0 { // a place is about to become free, so even a full queue refuses nobody
		q.abortOldest()
	} else if q.waiting > q.limit.Waiting {
		loser := own
		for _, l := range q.lines {
			if l.yieldsTo(loser) {
				loser = l
			}
		}
		q.decide(loser, len(loser.requests)-1, ErrBusy)
	}
	return own
}

func (l *queueLine) yieldsTo(other *queueLine) bool {
	if l.client.Root != other.client.Root {
		return other.client.Root
	}
	return len(l.requests) > len(other.requests)
}

// decide ends the wait of a line's i-th request.
func (q *Queue) decide(l *queueLine, i int, verdict error) {
	l.requests[i] <- verdict
	q.waiting--
	if l.requests = slices.Delete(l.requests, i, i+1); len(l.requests) == 0 {
		q.lines = slices.DeleteFunc(q.lines, func(other *queueLine) bool { return other == l })
	}
}

// leave passes a place on to the next client, whose line goes to the back.
func (q *Queue) leave() {
	q.mu.Lock()
	defer q.mu.Unlock()
	q.taken--
	i := max(0, slices.IndexFunc(q.lines, func(l *queueLine) bool { return l.client.Root }))
	if q.waiting == 0 || !q.take(q.lines[i].client.Root) {
		return
	}
	next := q.lines[i]
	q.lines = append(slices.Delete(q.lines, i, i+1), next)
	q.decide(next, 0, nil)
}

package quota

import (
	"context"
	"sync"

	"pando/internal/wait"
)

// copies is how many times a write's bytes are in memory on their way: in the request, the command,
// the entry, the log, the messages to the other members and the tree.
const copies = 8

// turns is the state of AwaitTurn.
type turns struct {
	first chan struct{} // holds a token while a write is first in the queue
	ended chan struct{} // wakes that write

	mu    sync.Mutex
	taken int64 // the bytes of the writes that have their turn, with their copies
}

// AwaitTurn waits until the keys leave room for the copies of a large write. One write always has
// room, so a full member carries out such writes one by one. The caller calls done when the write has
// ended. The result is nil if the write has to wait, and ctx ends first.
func (a *Account) AwaitTurn(ctx context.Context, bytes int64) (done func()) {
	t, need := &a.turns, copies*bytes
	done = func() { t.end(need) }
	if len(t.first) == 0 && t.take(need, a.roomForTurns()) {
		return done
	}
	if !wait.Send(ctx, t.first, struct{}{}) {
		return nil
	}
	defer func() { <-t.first }()
	for !t.take(need, a.roomForTurns()) {
		if !wait.For(ctx, t.ended) {
			return nil
		}
	}
	return done
}

func (a *Account) roomForTurns() int64 { return max(a.LeastForWork(), a.left(a.v3.LastMemory())) }

func (t *turns) take(need, room int64) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.taken > 0 && t.taken+need > room {
		return false
	}
	t.taken += need
	return true
}

func (t *turns) end(need int64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.taken -= need
	wait.Signal(t.ended)
}

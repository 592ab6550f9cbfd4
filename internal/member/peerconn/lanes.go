package peerconn

import (
	"context"
	"sync"

	"pando/internal/security/budget"
)

// Each call takes a descriptor here, and one of the few connections of the other's peer port. So the
// other members share the places of a route. That also bounds what one port gets from all of them.
const (
	routePlaces          = 16
	minPlaces, maxPlaces = 2, 8 // for one member
	maxWaiting           = 256
)

// laneKey says which calls wait for each other. So a silent member holds up no call to another one,
// and a flood on one route none on another.
type laneKey struct {
	to   uint64
	path string
	// answering calls are made for a call of another member. If they shared its kind of lane, two
	// members could wait for each other.
	answering bool
}

// answeringKey marks the context in which a call is answered.
type answeringKey struct{}

// lanes bound the calls that are under way. Any goroutine may use them.
type lanes struct {
	mu    sync.Mutex
	inUse map[laneKey]*lane
}

type lane struct {
	queue *budget.Queue
	calls int // under way or waiting
}

// enter waits for a place. places counts if the lane is not in use yet. The caller calls leave once.
func (ls *lanes) enter(ctx context.Context, to uint64, path string, places int) (leave func(), err error) {
	key := laneKey{to, path, ctx.Value(answeringKey{}) != nil}
	ls.mu.Lock()
	l := ls.inUse[key]
	if l == nil {
		l = &lane{queue: budget.NewQueue(budget.QueueLimit{Places: places, Waiting: maxWaiting})}
		ls.inUse[key] = l
	}
	l.calls++
	ls.mu.Unlock()
	forget := func() {
		ls.mu.Lock()
		defer ls.mu.Unlock()
		if l.calls--; l.calls == 0 {
			delete(ls.inUse, key)
		}
	}
	free, err := l.queue.Enter(ctx, func() budget.QueueClient { return budget.QueueClient{} })
	if err != nil {
		forget()
		return nil, err
	}
	return func() {
		free()
		forget()
	}, nil
}

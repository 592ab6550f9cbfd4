package access

import (
	"context"

	"pando/internal/security/auth"
	"pando/internal/security/budget"
)

// Cost is what a request may take of a member. The zero Cost admits nobody.
type Cost int

// These costs need no place. Such a request opens no file, and its memory is charged to the budget.
const (
	// Cheap takes CPU in proportion to the request and its answer.
	Cheap Cost = iota + 1
	// Logged waits for the log or the leader. Their queues are bounded.
	Logged
	// Login checks a password, in the turns that package auth gives out.
	Login
)

// These costs need a place. Calls to other members are bounded once more by peerconn.Port.
const (
	// Search is Cheap, unless it walks a large directory and sends little of it.
	Search Cost = Login + 1 + iota
	// Report gathers the figures of the process in memory.
	Report
	// List gathers all users, roles, certificates or leases in memory.
	List
	// Profile slows the process down for as long as its client likes.
	Profile
	// Moment reads the files of marks, and calls each member once.
	Moment
	// Survey calls each member a few times.
	Survey
	// Query has each member read its history, and holds a page of each.
	Query
	// Replay takes a processor, two files, and memory for a directory and the names of all keys.
	Replay
	// Backup holds an old state of both APIs.
	Backup
	// Snapshot holds an old state of the v3 database.
	Snapshot
	// Scan reads the whole v3 database.
	Scan
	// Rewrite copies the v3 database to a new file.
	Rewrite
	// Import holds a file of users and roles, and changes them in many steps.
	Import
)

// limits are those of one member.
var limits = [...]budget.QueueLimit{
	Search:   {Places: 2, Waiting: 64},
	Report:   {Places: 2, Waiting: 256},
	List:     {Places: 8, Waiting: 1024},
	Profile:  {Places: 4, Waiting: 16, ForRoot: 1},
	Moment:   {Places: 4, Waiting: 64},
	Survey:   {Places: 2, Waiting: 64},
	Query:    {Places: 16},
	Replay:   {Places: 1, Waiting: 15},
	Backup:   {Places: 2},
	Snapshot: {Places: 4, Waiting: 64, ForRoot: 1},
	Scan:     {Places: 2, Waiting: 64},
	Rewrite:  {Places: 2, Waiting: 64},
	Import:   {Places: 1, Waiting: 15},
}

// Free reports whether a request needs no place.
func (c Cost) Free() bool { return c == Cheap || c == Logged || c == Login }

// Streams reports whether the work goes on while the answer is sent. Any other request gives up its
// place when its answer begins, so that a slow reader keeps nobody waiting.
func (c Cost) Streams() bool { return c == Profile || c == Query || c == Backup || c == Snapshot }

// Enter is budget.Queue.Enter for the places of a cost. It comes after the check of rights.
func (g *Guard) Enter(ctx context.Context, c Cost, identify func() budget.QueueClient) (leave func(), err error) {
	if c.Free() {
		return func() {}, nil
	}
	if c == Rewrite { // stalled downloads end, because a defragmentation cannot begin beside a download
		g.queues[Backup].AbortStalled()
		g.queues[Snapshot].AbortStalled()
	}
	return g.queues[c].Enter(ctx, identify)
}

// Writing is budget.Queue.Writing for the places of a cost. Requests call it if c.Streams is true.
func (g *Guard) Writing(c Cost, abort func()) (done func()) { return g.queues[c].Writing(abort) }

// AllowRoot admits a client that proves to be a root. Without passwords there is none.
func (g *Guard) AllowRoot(ctx context.Context, c auth.Credentials) error {
	now := g.Now()
	if !now.Any() {
		return auth.ErrDenied
	}
	return g.Allow(ctx, g.o.Member.View(), now.Need(V2, Server), c, auth.Want{})
}

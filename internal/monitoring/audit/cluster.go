package audit

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"sync"
	"time"

	"pando/internal/monitoring/safejson"
	"pando/internal/network/peer"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/store"
)

// route is where members ask each other. A long history has thousands of pages.
//
// Without certificates, anybody who reaches the peer port can claim to be a member. So a question carries
// a random ticket, and the member that is asked calls the alleged sender back at its own peer URL. The
// sender confirms only the tickets of queries that it has admitted and is still answering.
var route = peer.Route[question, answer]{Path: "/pando/audit/1", Reuse: peer.Kept}

const (
	// patience is how long a member may take for an answer, and catchUp how much of that it may wait
	// for entries that the asker has applied.
	patience = 4 * time.Second
	catchUp  = time.Second
	// maxLoads bounds the clients that Top lists, and listBytes a list that one member sends.
	maxLoads  = 1000
	listBytes = 60 << 10
	// minExamples is how many of a member's busiest clients always keep their examples.
	minExamples = 10
)

// Member is the member that a Cluster works for. Any goroutine may call its methods.
type Member interface {
	MemberID() uint64
	View() *store.View
}

// Guard knows whether either API asks for passwords.
type Guard interface {
	HasPasswords() bool
}

// Cluster answers queries with what all members know. Any goroutine may call its methods. Its caller
// decides who may ask, and how many at a time.
type Cluster struct {
	// Own is set before the ports are served. Without it, this member gives no warnings.
	Own WarningSource

	member  Member
	guard   Guard
	peers   peer.Network
	log     *Log
	clients *traffic.Table

	mu      sync.Mutex
	tickets map[string]bool // of the queries under way: whether there were passwords when each began
}

// NewCluster returns the Cluster of a member. log may be nil. Nothing has to be closed.
func NewCluster(m Member, guard Guard, peers peer.Network, log *Log, clients *traffic.Table) *Cluster {
	c := &Cluster{member: m, guard: guard, peers: peers, log: log, clients: clients, tickets: map[string]bool{}}
	route.Handle(peers, c.answerPeer)
	return c
}

// Gap says what an answer lacks.
type Gap struct {
	Member  string `json:"member,omitempty"` // if it is about one
	Message string `json:"message"`
}

// question asks for a page if it has a filter, for loads or warnings if Top is set, and otherwise
// whether the ticket is the receiver's.
type question struct {
	From   uint64   `json:"from"`
	Ticket string   `json:"ticket"`
	Top    bool     `json:"top,omitempty"`
	Filter *filter  `json:"filter,omitempty"`
	After  Position `json:"after"`
	UpTo   Position `json:"upTo"`

	Warnings *warningsQuery `json:"warnings,omitempty"`
}

// answer has the field that its question asks for.
type answer struct {
	Passwords bool           `json:"passwords,omitempty"`
	Loads     []traffic.Load `json:"loads,omitempty"`
	Page      *page          `json:"page,omitempty"` // nil if the member keeps no history
	Warnings  *warningsPage  `json:"warnings,omitempty"`
}

// begin returns the question of a new query, whose ticket is good until end is called.
func (c *Cluster) begin() (q question, end func()) {
	q = question{From: c.member.MemberID(), Ticket: rand.Text()}
	passwords := c.guard.HasPasswords()
	c.mu.Lock()
	defer c.mu.Unlock()
	c.tickets[q.Ticket] = passwords
	return q, func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		delete(c.tickets, q.Ticket)
	}
}

// answerPeer answers another member, or whoever claims to be one.
func (c *Cluster) answerPeer(ctx context.Context, q question) (answer, error) {
	forbidden := &peer.Refusal{Status: http.StatusForbidden}
	if q.Top || q.Filter != nil {
		// A sender that lags behind may have admitted a client who needs a password by now.
		confirmed, err := c.ask(ctx, q.From, question{Ticket: q.Ticket})
		if err != nil || c.guard.HasPasswords() && !confirmed.Passwords {
			return answer{}, forbidden
		}
		return c.answer(ctx, q), nil
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	passwords, ours := c.tickets[q.Ticket]
	if !ours {
		return answer{}, forbidden
	}
	return answer{Passwords: passwords}, nil
}

// answer is this member's own.
func (c *Cluster) answer(ctx context.Context, q question) (a answer) {
	switch {
	case q.Warnings != nil && c.Own.List != nil:
		a.Warnings = c.Own.page(*q.Warnings)
	case q.Top:
		a.Loads = fittingLoads(c.clients.Loads())
	case c.log != nil && c.log.o.Size > 0:
		if q.After == endOf(0) { // only the first page waits
			c.await(ctx, q.UpTo.Entry)
		}
		a.Page = new(c.log.page(*q.Filter, q.After, q.UpTo))
	}
	return a
}

// fittingLoads returns what fits into one response to a peer. Quiet clients lose their examples
// before any client is omitted.
func fittingLoads(loads []traffic.Load) []traffic.Load {
	for kept := len(loads) / 2; kept >= minExamples && fitting(loads) < len(loads); kept /= 2 {
		for i := kept; i < len(loads); i++ {
			loads[i].Examples = traffic.Examples{}
		}
	}
	return loads[:fitting(loads)]
}

// fitting returns how many of the first items fit into one response to a peer.
func fitting[T any](items []T) int {
	size := 0
	for i, item := range items {
		size += len(safejson.Append(nil, item)) + 1
		if size > listBytes {
			return i
		}
	}
	return len(items)
}

// applied is the last entry whose records are complete. A shared write is published a moment earlier.
func (c *Cluster) applied() uint64 {
	if c.log == nil {
		return c.member.View().RaftIndex
	}
	return c.log.applied.Load()
}

// await waits a moment for an entry to be applied.
func (c *Cluster) await(ctx context.Context, entry uint64) {
	ctx, cancel := context.WithTimeout(ctx, catchUp)
	defer cancel()
	for c.applied() < entry && ctx.Err() == nil {
		wait.Sleep(ctx, catchUp/100)
	}
}

// These errors complete a sentence that begins with a member's name.
var (
	ErrNoRecords = errors.New("keeps no records (it runs etcd or an earlier Pando)")
	ErrSilent    = errors.New("did not answer")
)

// ask asks another member. The error completes a sentence that begins with the member's name.
func (c *Cluster) ask(ctx context.Context, member uint64, q question) (a answer, err error) {
	a, err = route.Call(ctx, c.peers, member, patience, q)
	switch status := peer.StatusOf(err); {
	case status == http.StatusNotFound:
		return a, ErrNoRecords
	case status != 0:
		return a, fmt.Errorf("did not answer (status %d)", status)
	case err != nil:
		return answer{}, ErrSilent
	}
	return a, nil
}

// reply is what came of asking one member.
type reply struct {
	member uint64
	answer
	err error
}

// askAll asks members at the same time, this one included.
func (c *Cluster) askAll(ctx context.Context, members []uint64, q question) []reply {
	return peer.Each(members, func(id uint64) reply {
		if id == q.From {
			return reply{id, c.answer(ctx, q), nil}
		}
		a, err := c.ask(ctx, id, q)
		return reply{id, a, err}
	})
}

func namesIn(v *store.View) map[uint64]string {
	names := map[uint64]string{}
	for _, m := range v.Members() {
		names[m.ID] = m.Name
	}
	return names
}

// everybody returns the IDs of all members, and of this one even if it is not listed yet.
func (c *Cluster) everybody(names map[uint64]string) []uint64 {
	ids := slices.AppendSeq([]uint64{c.member.MemberID()}, maps.Keys(names))
	slices.Sort(ids)
	return slices.Compact(ids)
}

// Top returns the busiest clients of all members.
func (c *Cluster) Top(ctx context.Context) (loads []traffic.Load, gaps []Gap) {
	q, end := c.begin()
	defer end()
	q.Top = true
	names := namesIn(c.member.View())
	for _, r := range c.askAll(ctx, c.everybody(names), q) {
		if name := nameOf(names[r.member], r.member); r.err != nil {
			gaps = append(gaps, Gap{name, fmt.Sprintf("member %s %v: its clients are not counted", name, r.err)})
		}
		loads = append(loads, r.Loads...)
	}
	loads = traffic.Sum(loads)
	return loads[:min(len(loads), maxLoads)], gaps
}

package audit

import (
	"sync"
	"sync/atomic"
	"time"

	"pando/internal/security/traffic"
)

const (
	// callerSlots is for how many proposals the client is remembered. Their IDs are consecutive, so a
	// slot outlasts its request by far: a write that timed out still finds its client.
	callerSlots = 1 << 15
	// memberPatience is for how long the client of a membership change with an unknown outcome is
	// remembered, and maxMemberChanges for how many.
	memberPatience   = time.Minute
	maxMemberChanges = 64
)

// callers remembers who has proposed what.
type callers struct {
	slots [callerSlots]struct {
		id     atomic.Uint64 // 0 while the client is replaced
		client atomic.Pointer[traffic.Client]
	}

	mu      sync.Mutex
	members map[memberChange]memberCaller
}

type memberChange struct {
	action string
	member uint64
}

type memberCaller struct {
	client *traffic.Client
	asked  time.Time
}

// Expect says for whom this member is about to propose the entry with an ID. Any goroutine may call it.
func (l *Log) Expect(id uint64, client *traffic.Client) {
	if l == nil {
		return
	}
	slot := &l.callers.slots[id%callerSlots]
	slot.id.Store(0)
	slot.client.Store(client)
	slot.id.Store(id)
}

// Caller returns the client of an entry, or nil if this process has not proposed it.
func (l *Log) Caller(id uint64) *traffic.Client {
	slot := &l.callers.slots[id%callerSlots]
	if id == 0 || slot.id.Load() != id {
		return nil
	}
	if client := slot.client.Load(); slot.id.Load() == id {
		return client
	}
	return nil
}

// The actions of records about members.
const (
	MemberAdd     = "member-add"
	MemberUpdate  = "member-update"
	MemberPromote = "member-promote"
	MemberDemote  = "member-demote"
	MemberRepair  = "member-repair"
	MemberRemove  = "member-remove"
)

// RepairPath is the key to which a repaired member writes its ID, a space, and the detail of its record.
const RepairPath = "/0/repaired"

// ExpectMember is Expect for a membership change, which the leader proposes under an ID of its own.
// The caller calls refused if the change is certain not to happen.
func (l *Log) ExpectMember(action string, member uint64, client *traffic.Client) (refused func()) {
	if l == nil {
		return func() {}
	}
	c, change := &l.callers, memberChange{action, member}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.members == nil || len(c.members) >= maxMemberChanges {
		c.members = map[memberChange]memberCaller{}
	}
	own := memberCaller{client, time.Now()}
	c.members[change] = own
	return func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.members[change] == own {
			delete(c.members, change)
		}
	}
}

// MemberCaller is Caller for a membership change. It answers once.
func (l *Log) MemberCaller(action string, member uint64) *traffic.Client {
	c, change := &l.callers, memberChange{action, member}
	c.mu.Lock()
	defer c.mu.Unlock()
	caller := c.members[change]
	delete(c.members, change)
	if time.Since(caller.asked) > memberPatience {
		return nil
	}
	return caller.client
}

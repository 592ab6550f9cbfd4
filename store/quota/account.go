package quota

import (
	"cmp"
	"sync/atomic"

	"pando/internal/host"
	"pando/store"
)

// Account is the memory that the keys of both APIs take on one member. Any goroutine may use it.
//
// Together the keys may take five eighths of the memory that the program itself leaves. Each API is
// sure of one eighth, so neither can take more than half. The other three eighths are for the log,
// v2's events, the clients, compaction and garbage. Those were sized to fit beside v2's quota of three
// eighths, so the histories give way to any further keys: see ForHistory.
//
// The memory is counted, and not measured. The heap also holds garbage and the requests of clients,
// and a start has neither. The count decides only what this member proposes.
type Account struct {
	memory int64
	limit  atomic.Int64 // see LimitKeys; 0 if only the memory counts
	v2     *store.Store
	v3     V3
	keys   atomic.Int64 // the bytes of both APIs at the last Recount

	mostV2 int64 // the most bytes of v2's keys since NeedsSnapshot last returned true; owned by its caller

	garbage garbage
	turns   turns
}

// V3 is the v3 half of the state.
type V3 interface {
	// Memory returns the bytes that the half takes, and how many of them a compaction would free.
	Memory() (all, history int64)
	// LastMemory is Memory's first result, but visits no keys, and so may be a moment old.
	LastMemory() int64
	// MakeRoom compacts the history for as long as short returns true, if it may.
	MakeRoom(short func() bool)
}

type noV3 struct{}

func (noV3) Memory() (all, history int64) { return 0, 0 }
func (noV3) LastMemory() int64            { return 0 }
func (noV3) MakeRoom(func() bool)         {}

// NewAccount returns the account of a machine or container with so many bytes, or 0 if that is unknown.
func NewAccount(v2 *store.Store, machineBytes int64) *Account {
	return &Account{
		memory: cmp.Or(machineBytes-min(machineBytes/2, host.ProgramMemory), 1<<60), v2: v2, v3: noV3{},
		turns: turns{first: make(chan struct{}, 1), ended: make(chan struct{}, 1)},
	}
}

// LimitKeys gives both APIs their room from the operator's memory limit, if that is not 0. Work keeps
// the machine's memory, because the limit is soft. A member calls LimitKeys when it has caught up.
//
// A full member keeps the limit, although other members' puts, deletions and v2's keys can leave its v3
// keys somewhat above their room. Keys that are over a quarter above it were written without the limit.
// LimitKeys then changes nothing and returns false, or every member with that flag would refuse all puts.
func (a *Account) LimitKeys(limit int64) bool {
	if limit == 0 || limit >= a.memory {
		return true
	}
	if v3, _ := a.v3.Memory(); v3 > roomIn(limit, limit/2, Used(a.v2.View()))/4*5 {
		return false
	}
	a.limit.Store(limit)
	return true
}

// Join adds the v3 half. It is called before the Account is used.
func (a *Account) Join(v3 V3) { a.v3 = v3 }

// Memory returns the bytes of the machine or the container that the program itself leaves.
func (a *Account) Memory() int64 { return a.memory }

// forKeys is the memory of which each API gets its room.
func (a *Account) forKeys() int64 { return cmp.Or(a.limit.Load(), a.memory) }

// room is how much one API may take while the other API takes so many bytes. Only an operator's
// quota makes most larger than half of the memory.
func (a *Account) room(most, other int64) int64 { return roomIn(a.forKeys(), most, other) }

func roomIn(memory, most, other int64) int64 {
	sure := memory / 8
	left := max(most, memory/2) - max(0, other-sure)
	return min(most, max(sure, left))
}

// RoomForV3 is how many bytes the v3 half may take.
func (a *Account) RoomForV3() int64 { return a.room(a.forKeys()/2, Used(a.v2.View())) }

// LeastForWork is the room for work that is always left, so that a full member can delete.
func (a *Account) LeastForWork() int64 { return a.memory / 16 }

// RoomForWork is how many bytes requests may take while they are carried out. The second result
// assumes that the history is gone.
func (a *Account) RoomForWork() (now, withoutHistory int64) {
	v3, history := a.v3.Memory()
	left := a.left(v3)
	return max(a.LeastForWork(), left), max(a.LeastForWork(), left+history)
}

// Overdrawn reports whether the history takes the room that its own compaction needs. Deletions can
// do that: a full member accepts them, and each takes memory until it is compacted.
// The arguments are the results of V3.Memory.
func (a *Account) Overdrawn(v3, history int64) bool {
	compaction := (v3 - history) / 4 // it notes each key that stays, in at most a quarter of the key's memory
	return min(compaction-a.left(v3), history) > a.memory/64
}

// left is what v2's keys and so many bytes of v3 leave of the account.
func (a *Account) left(v3 int64) int64 { return a.memory/8*5 - Used(a.v2.View()) - v3 }

// Usage returns the bytes of both APIs, and the sum at which v3's puts are refused.
func (a *Account) Usage() (used, bound int64) {
	v2 := Used(a.v2.View())
	v3, _ := a.v3.Memory()
	return v2 + v3, v2 + a.RoomForV3()
}

// Recount updates the count that ForHistory uses. The apply goroutine calls it after each batch.
func (a *Account) Recount() { a.keys.Store(Used(a.v2.View()) + a.v3.LastMemory()) }

// ForHistory returns what the keys leave of the usual bound of a history, such as v2's past events.
// That is the whole bound while the keys take up to three eighths of the memory. It then falls evenly,
// to a quarter in a full account. ForHistory never waits.
func (a *Account) ForHistory(usual int64) int64 {
	excess := float64(a.keys.Load())/float64(a.memory) - 3.0/8
	if excess <= 0 {
		return usual
	}
	return int64(float64(usual) * max(1-3*excess, 1.0/4))
}

// NeedsSnapshot reports whether a start would outgrow the account. A start replays v2's keys from the
// last snapshot on, beside the newest v3 keys, so deleted v2 keys take memory once more. The apply
// goroutine calls it at the start and after each batch, and asks for a snapshot if it returns true.
func (a *Account) NeedsSnapshot() bool {
	v2 := Used(a.v2.View())
	a.mostV2 = max(a.mostV2, v2)
	deleted := a.mostV2 - v2
	if deleted <= a.memory/32 {
		return false
	}
	v3 := a.v3.LastMemory()
	if v3 == 0 || deleted <= a.left(v3) {
		return false
	}
	a.mostV2 = v2
	return true
}

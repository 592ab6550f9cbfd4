// Package quota bounds the memory that the keys take. An Account divides the memory between the two
// APIs, and a Quota decides which v2 writes fit.
//
// The member that takes a write decides before it proposes, by its published state and its own writes
// in flight. A committed entry is always applied. A write that makes the tree no larger is allowed.
//
// The last eighth of the quota is kept for small top-level directories, also while the others are above the quota.
// Small keys with a TTL have some room above the quota. So neither a neighbour nor an upgrade keeps
// a program from taking its lock.
package quota

import (
	"cmp"
	"fmt"
	"math"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/host"
	"pando/internal/logging"
	"pando/store"
	"pando/tree"
)

const (
	// smallDirectory is the weight below which a top-level directory may use the last eighth.
	smallDirectory = 1 << 20
	// smallWrite is the most that is reserved without a look at what a write replaces.
	smallWrite = 8 << 10
)

// Quota is that of one member. Any goroutine may call its methods. A nil Quota allows everything.
type Quota struct {
	store   *store.Store
	account *Account
	most    int64 // the quota, before the account lowers it
	usual   int64 // most, or the default quota if that is larger
	users   int64 // see host.MemoryLimit.Users
	log     *zap.Logger

	inFlight atomic.Int64
	refused  atomic.Uint64
	warning  rate.Sometimes

	mu     sync.Mutex
	byDir  map[string]int64 // the part of inFlight that has a Plan
	survey survey
}

// New returns a quota of so many bytes. With 0 it follows the memory limit, and with less there is none.
func New(a *Account, bytes int64, l host.MemoryLimit, log *zap.Logger) *Quota {
	if bytes < 0 {
		return nil
	}
	most := min(cmp.Or(bytes, l.Tree()), math.MaxInt64/2)
	return &Quota{
		store: a.v2, account: a, most: most, usual: max(most, l.Tree()), users: l.Users(), log: log,
		byDir: map[string]int64{}, warning: rate.Sometimes{Interval: time.Minute},
	}
}

// limit is the quota beside the v3 keys that there are now.
func (q *Quota) limit() int64 {
	v3, _ := q.account.v3.Memory()
	return q.account.room(q.most, v3)
}

// Used is what the keys of a state count against a quota, in bytes.
func Used(v *store.View) int64 {
	return max(0, keysOf(v).Weight()-emptyWeight)
}

// emptyWeight is that of the directory of the keys itself.
var emptyWeight = tree.WeightOf(store.KeysPrefix, 0, 0, true, false)

func keysOf(v *store.View) *tree.Node { return v.Root().Child(store.KeysPrefix[1:]) }

// Usage returns the quota in bytes, 0 if there is none, and how many requests it has refused.
func (q *Quota) Usage() (limit int64, refused uint64) {
	if q == nil {
		return 0, 0
	}
	return q.limit(), q.refused.Load()
}

// Reservation is the room of a write in flight. The zero value is none.
type Reservation struct {
	bytes int64
	plan  *Plan
}

// Release is called when the write has been applied and published, or has failed.
func (q *Quota) Release(r Reservation) {
	if r.bytes == 0 {
		return
	}
	if q.inFlight.Add(-r.bytes); r.plan != nil {
		q.mu.Lock()
		defer q.mu.Unlock()
		q.count(r.plan, -1)
	}
}

func (q *Quota) count(p *Plan, sign int64) {
	for dir, bytes := range p.growth {
		if q.byDir[dir] += sign * max(bytes, 0); q.byDir[dir] == 0 {
			delete(q.byDir, dir)
		}
	}
}

// ReserveFor is Reserve for a v2 command, but never waits. It costs next to nothing while half of the quota is free.
func (q *Quota) ReserveFor(c *store.Command) (r Reservation, refusal *store.Error) {
	if q == nil || c.Method != store.MethodPut && c.Method != store.MethodPost {
		return r, nil
	}
	r.bytes = atMost(c)
	if r.bytes <= smallWrite && q.reserveInFirstHalf(r.bytes) {
		return r, nil
	}
	p := q.Plan()
	p.Command(c)
	r, refusal, _ = q.attempt(p)
	return r, refusal
}

func (q *Quota) reserveInFirstHalf(bytes int64) bool {
	fits := q.inFlight.Load()+Used(q.store.View())+bytes <= q.limit()/2
	if fits {
		q.inFlight.Add(bytes)
	}
	return fits
}

// CheckUsers refuses a command after which the users and roles would endanger the process. That does
// not depend on the keys.
func (q *Quota) CheckUsers(c *store.Command) error {
	if q == nil || !strings.HasPrefix(c.Path, "/2/users/") && !strings.HasPrefix(c.Path, "/2/roles/") {
		return nil
	}
	v, more := q.store.View(), len(c.Val)
	if old, missing := v.Lookup(c.Path); missing == nil {
		more -= len(old.Value())
	}
	if more > 0 && v.AuthRecords().Weight()+int64(more) > q.users {
		return fmt.Errorf("users and roles may take %d bytes: remove some, or give the server more memory", q.users)
	}
	return nil
}

// Reserve keeps room for a plan, or says why there is none. If v3's history takes that room, Reserve
// waits for a compaction. The caller may catch up and try again. It passes a refusal that it gives to
// a client through Refused.
func (q *Quota) Reserve(p *Plan) (r Reservation, refusal *store.Error) {
	short := func() (historyInTheWay bool) {
		r, refusal, historyInTheWay = q.attempt(p)
		return historyInTheWay
	}
	if short() {
		q.account.v3.MakeRoom(short)
	}
	return r, refusal
}

// attempt is Reserve without the wait.
func (q *Quota) attempt(p *Plan) (_ Reservation, refusal *store.Error, historyInTheWay bool) {
	if p.total <= 0 {
		return Reservation{}, nil, false
	}
	q.mu.Lock()
	defer q.mu.Unlock()
	inFlight := q.inFlight.Load() // first: a write is published before it is released
	v := q.store.View()
	after := Used(v) + inFlight + p.total
	v3, history := q.account.v3.Memory()
	if !q.fits(v, p, after, v3) {
		return Reservation{}, q.refusal(v, after-p.total, p.total), q.fits(v, p, after, v3-history)
	}
	q.inFlight.Add(p.total)
	q.count(p, 1)
	p.view, p.made, p.locks = nil, nil, nil // a write in flight holds no old state
	return Reservation{p.total, p}, nil, false
}

// fits reports whether a plan has room while the v3 half takes so many bytes. after is the weight of
// the keys with the plan.
func (q *Quota) fits(v *store.View, p *Plan, after, v3 int64) bool {
	limit := q.account.room(q.most, v3)
	brink := q.account.room(q.usual, v3) / 4 * 5 // from here on, even a first TTL counts as growth
	switch {
	case after <= limit-limit/8:
		return true
	case p.total <= p.forTTLs && after <= brink:
		return true
	}
	return q.mayUseLastEighth(v, p, after, limit) || q.mayUseRoomForLocks(p, after, limit)
}

func (q *Quota) refusal(v *store.View, used, wanted int64) *store.Error {
	limit, allows := q.limit(), "--quota-v2-bytes allows"
	if limit < q.most {
		allows = "the memory that the v3 keys leave allows"
	}
	const cause = "the v2 keys take %d bytes, and %d more are wanted; %s %d, " +
		"of which %d are kept for top-level directories below 1 MiB"
	return store.NewError(store.CodeQuotaExceeded, fmt.Sprintf(cause, used, wanted, allows, limit, limit/8), v.Index)
}

// mayUseLastEighth reports whether a plan leaves its directories small, and there is room for such.
func (q *Quota) mayUseLastEighth(v *store.View, p *Plan, after, limit int64) bool {
	for dir, bytes := range p.growth {
		if bytes > 0 && q.weight(v, dir)+bytes >= smallDirectory {
			return false
		}
	}
	if after <= limit {
		return true
	}
	small := q.survey.of(v).small + p.total
	for dir, bytes := range q.byDir {
		if q.weight(v, dir) < smallDirectory {
			small += bytes
		}
	}
	return small <= limit/8
}

// Refused counts a refusal and returns it. Now and then the log names the largest directories, which
// the client may have no right to know.
func (q *Quota) Refused(refusal *store.Error) *store.Error {
	q.refused.Add(1)
	q.warning.Do(func() {
		q.log.Warn("writes that make the v2 tree larger are refused: "+refusal.Cause, zap.String("largest directories", fmt.Sprint(q.largest())),
			logging.MarkClients)
	})
	return refusal
}

// weight is that of a top-level directory, with the writes in flight. The caller holds mu.
func (q *Quota) weight(v *store.View, dir string) int64 {
	if dir == "" {
		return q.survey.of(v).loose + q.byDir[dir]
	}
	return keysOf(v).Child(dir).Weight() + q.byDir[dir]
}

// largest counts the writes in flight too: a burst may fill the quota before any of it is stored.
func (q *Quota) largest() []directory {
	q.mu.Lock()
	defer q.mu.Unlock()
	v, soon := q.store.View(), survey{}
	for dir := range q.byDir {
		soon.add(directory{dir, q.weight(v, dir)})
	}
	for _, d := range q.survey.of(v).largest {
		if q.byDir[d.name] == 0 {
			soon.add(d)
		}
	}
	return soon.largest
}

package past

import (
	"context"
	"encoding/binary"
	"iter"
	"net/http"
	"slices"
	"time"

	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store"
)

// milestone says that the member has published a state.
type milestone struct {
	raftIndex, term uint64
	index           uint64 // of the v2 API
	revision        uint64 // of the v3 API
	time            int64  // nanoseconds since 1970
	led             bool   // the member was the leader of that term, so it was not behind
	late            bool   // the times since the milestone before are unknown: another program ran, or milestones are lost
}

// Each batch gets a milestone of its own until exactMilestones have come in quick succession. From then on
// there are one or two in each milestoneEvery, which bounds the error of a time.
const (
	exactMilestones = 1000
	milestoneEvery  = 100 * time.Millisecond
	maxPending      = 2 * exactMilestones
)

func (m milestone) item() item {
	data, _ := binary.Append(nil, binary.LittleEndian, []uint64{m.term, m.index, m.revision, uint64(m.time)}) // numbers
	var flags byte
	if m.led {
		flags |= flagLed
	}
	if m.late {
		flags |= flagLate
	}
	return item{m.raftIndex, append(data, flags)}
}

// milestoneBytes is the size of a milestone's data. A later release may add to it.
const milestoneBytes = 4*8 + 1

// The bits of its last byte.
const (
	flagLed = 1 << iota
	flagLate
)

func milestoneOf(it item) milestone {
	number := func(i int) uint64 { return binary.LittleEndian.Uint64(it.data[8*i:]) }
	flags := it.data[milestoneBytes-1]
	return milestone{it.index, number(0), number(1), number(2), int64(number(3)), flags&flagLed != 0, flags&flagLate != 0}
}

func (p *Past) milestoneOf(v *store.View) milestone {
	return milestone{raftIndex: v.RaftIndex, term: v.RaftTerm, index: v.Index, revision: uint64(p.member.Database().Revision())}
}

// Published is called after each batch by whoever applies, before the writers get their answers.
func (p *Past) Published() {
	m := p.milestoneOf(p.member.View())
	p.mu.Lock()
	defer p.mu.Unlock()
	if m.index == p.latest.index && m.revision == p.latest.revision && m.term == p.latest.term {
		return
	}
	now := p.o.Now()
	m.time, p.latest = now.UnixNano(), m
	if n := len(p.pending); n > 0 && (n >= maxPending || !p.exact.AllowN(now, 1)) {
		p.pending[n-1] = m
		return
	}
	p.pending = append(p.pending, m)
	wait.Signal(p.marked)
}

// writeMilestones is called with p.writing held.
func (p *Past) writeMilestones() error {
	p.mu.Lock()
	taken := p.pending
	p.pending = nil
	p.mu.Unlock()
	term, items := p.member.LeadsIn(), make([]item, len(taken))
	for i := range taken {
		taken[i].led = taken[i].led || taken[i].term == term
		taken[i].late = p.milestones.last < p.unmarked && (i == 0 || taken[i-1].raftIndex < p.unmarked)
		items[i] = taken[i].item()
	}
	err := p.milestones.add(items)
	if err != nil {
		p.mu.Lock()
		defer p.mu.Unlock()
		p.pending = append(taken[:min(len(taken), max(0, maxPending-len(p.pending)))], p.pending...)
	}
	return err
}

// allMilestones has the milestones up to now, oldest first.
func (p *Past) allMilestones() iter.Seq[milestone] {
	return func(yield func(milestone) bool) {
		p.looking.Lock() // anybody may ask for a time, and so gets one processor at most
		defer p.looking.Unlock()
		p.flush()
		p.mu.Lock()
		unwritten := slices.Clone(p.pending)
		p.mu.Unlock()
		var last uint64
		var unread int64 // of a file that is damaged
		for _, f := range p.milestones.files() {
			lost := unread > 0
			unread = f.size
			for it := range p.milestones.read(f) {
				if last, unread = it.index, unread-frameHead-int64(len(it.data)); len(it.data) < milestoneBytes {
					continue
				}
				m := milestoneOf(it)
				if m.late, lost = m.late || lost, false; !yield(m) {
					return
				}
			}
		}
		for _, m := range unwritten {
			if m.raftIndex > last && !yield(m) {
				return
			}
		}
	}
}

// around returns the last milestone that is early enough, and the one after it. Either is zero if there
// is none.
func (p *Past) around(early func(milestone) bool) (lower, upper milestone) {
	for m := range p.allMilestones() {
		if early(m) {
			lower, upper = m, milestone{}
		} else if upper == (milestone{}) {
			upper = m
		}
	}
	return lower, upper
}

// Moment is a state of both APIs.
type Moment struct {
	Index    uint64    `json:"index"`
	Revision uint64    `json:"revision,omitempty"`
	Time     time.Time `json:"time,omitzero"` // when the state was reached, if that is known
	// Exact says that a member has led from then until the time that was asked for. Another one may
	// have learned of later changes only afterwards.
	Exact bool `json:"exact,omitempty"`
}

func (m milestone) moment() Moment {
	if m == (milestone{}) {
		return Moment{}
	}
	return Moment{Index: m.index, Revision: m.revision, Time: time.Unix(0, m.time).UTC()}
}

// Local returns the state that this member had at a time. ok is false if it has no milestones of then.
func (p *Past) Local(at time.Time) (m Moment, ok bool) {
	lower, upper := p.around(func(m milestone) bool { return !time.Unix(0, m.time).After(at) })
	m = lower.moment()
	if upper == (milestone{}) {
		m.Exact = lower.led && lower.term == p.member.LeadsIn()
	} else {
		m.Exact = lower.led && upper.led && lower.term == upper.term
	}
	unknown := upper.late && (upper.index != lower.index || upper.revision != lower.revision)
	return m, lower != milestone{} && !unknown
}

// route asks another member what Local says there, and askTimeout bounds that.
var route = peer.Route[time.Time, Moment]{Path: "/pando/past", Reuse: peer.Kept}

const askTimeout = time.Second

func (p *Past) answerPeer(_ context.Context, at time.Time) (Moment, error) {
	if m, ok := p.Local(at); ok {
		return m, nil
	}
	return Moment{}, &peer.Refusal{Status: http.StatusNotFound}
}

// When returns the state that the cluster had at a time. The leader of that time knows it; without
// its answer, the member that was furthest ahead counts. The error is a *BeyondReach.
func (p *Past) When(ctx context.Context, at time.Time) (Moment, error) {
	best, found := p.Local(at)
	if found && best.Exact {
		return best, nil
	}
	limit := wait.Stretch(askTimeout, p.o.Election)
	ask := func(ctx context.Context, id uint64) (Moment, error) {
		return route.Call(ctx, p.o.Peers, id, limit, at)
	}
	for m := range peer.All(ctx, limit, p.member.PandoPeers(), ask) {
		if m.Exact {
			return m, nil
		}
		if !found || m.Index > best.Index || m.Revision > best.Revision {
			best, found = m, true
		}
	}
	if !found {
		oldest := p.Oldest()
		if _, next := p.around(func(m milestone) bool { return !time.Unix(0, m.time).After(at) }); next.late {
			oldest.Time = next.moment().Time
		}
		return Moment{}, &BeyondReach{Oldest: oldest, ByTime: true}
	}
	return best, nil
}

package past

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"iter"
	"maps"
	"net"
	"path"
	"runtime"
	"slices"
	"strings"
	"time"

	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"pando/eventhistory"
	"pando/internal/member/machine"
	"pando/internal/security/budget"
	"pando/internal/wait"
	"pando/raft/wal"
	"pando/store"
)

// BeyondReach says that a member does not have a state any more, or never had it.
type BeyondReach struct {
	Oldest Moment // the states from here on are within reach
	ByTime bool   // a time was asked for
}

// Error implements error.
func (e *BeyondReach) Error() string {
	text := fmt.Sprintf("the past reaches back to index %d", e.Oldest.Index)
	switch when := e.Oldest.Time.Format(time.RFC3339Nano); {
	case e.Oldest.Time.IsZero():
		return text
	case e.ByTime:
		return text + ", and by time to " + when
	default:
		return text + ", at or before " + when
	}
}

const (
	// replayMemory is what a replay is charged besides its tree, and nodeMemory what a node is
	// besides its name and value.
	replayMemory = 1 << 20
	nodeMemory   = 64
	// publishEvery is after how many entries a replay drops its events.
	publishEvery = 256
)

// State is the tree at an earlier moment.
type State struct {
	View *store.View // its values are wrong outside the Scope
	// Time is when it was reached, or a little before; zero if that is not known.
	Time time.Time
	// Next has the keys in the Scope that the write or transaction after this state changed.
	Next []string

	revision uint64            // at or a little before that moment
	marked   uint64            // the index at that revision
	leased   map[string]uint64 // shared keys, and the index at which v3 wrote them with a lease
	expiring []string          // shared keys that v2 wrote with a TTL, until the next milestone
}

// Present returns the State of the latest View.
func (p *Past) Present(v *store.View) *State {
	return &State{View: v, Time: p.o.Now(), revision: uint64(p.member.Database().Revision()), marked: v.Index}
}

// AtIndex returns the last state whose index is not after the given one, which the member has
// reached. Its memory is charged to hold. The error is a *BeyondReach, or that of hold or ctx.
func (p *Past) AtIndex(ctx context.Context, hold *budget.Hold, scope Scope, index uint64) (*State, error) {
	now := p.milestoneOf(p.member.View())
	lower, upper := p.around(func(m milestone) bool { return m.index <= index })
	switch {
	case lower != milestone{} && lower.index == index && !scope.Next:
		upper = lower
	case upper == milestone{}:
		upper = now
	}
	s, err := p.replay(ctx, replay{hold: hold, scope: scope, index: index, lower: lower, upper: upper})
	if err == nil {
		s.expiring = nil // they are not of this state
	}
	return s, err
}

// AtRevision is AtIndex for the last state that is known to be no later than a revision of v3.
func (p *Past) AtRevision(ctx context.Context, hold *budget.Hold, scope Scope, revision uint64) (*State, error) {
	lower, upper := p.around(func(m milestone) bool { return m.revision <= revision })
	switch {
	case lower == milestone{}:
		return nil, &BeyondReach{Oldest: p.Oldest(), ByTime: true}
	case lower.revision == revision, upper == milestone{}:
		upper = lower
	}
	return p.replay(ctx, replay{hold: hold, scope: scope, index: lower.index, lower: lower, upper: upper})
}

// replay is the way to one state.
type replay struct {
	hold         *budget.Hold
	scope        Scope
	index        uint64    // that is wanted
	lower, upper milestone // around it; lower may be zero

	State
	store   *store.Store
	machine *machine.Machine
	entries int      // applied so far
	written []string // the keys in the scope that the entry at hand has changed
	passed  bool     // an entry after the wanted state has been applied
	pacer   wait.Pacer
	charged int64
	sure    bool // the budget has a fresh figure of the heap
}

// replay tries once more if memory is short. Until the next garbage collection the budget counts
// keys that were just deleted, and an undo usually follows a deletion.
func (p *Past) replay(ctx context.Context, r replay) (*State, error) {
	s, err := p.replayOnce(ctx, new(r))
	if !errors.Is(err, budget.ErrMemory) {
		return s, err
	}
	r.hold.Keep(0)
	runtime.GC()
	r.sure = true
	return p.replayOnce(ctx, &r)
}

// interrupted reports whether an error is the request's own, and says nothing about the files.
func interrupted(ctx context.Context, err error) bool {
	return ctx.Err() != nil || errors.Is(err, budget.ErrMemory) || errors.Is(err, net.ErrClosed)
}

func (p *Past) replayOnce(ctx context.Context, r *replay) (*State, error) {
	s := p.stock()
	bases := s.bases()
	for i := lastUpTo(bases, r.upper.raftIndex); i >= 0; i-- {
		if bases[i].index > r.lower.raftIndex {
			if index, ok := p.indexOf(s, bases[i]); !ok || index > r.index {
				continue
			}
		}
		if err := r.load(ctx, p, bases[i]); interrupted(ctx, err) {
			return nil, cmp.Or(ctx.Err(), err)
		} else if err != nil {
			p.o.Logger.Warn("a snapshot of the past cannot be read", zap.String("file", bases[i].name), zap.Error(err))
			continue
		}
		err := r.run(ctx, p, bases[i])
		if err == nil {
			return new(r.State), nil
		}
		if interrupted(ctx, err) {
			return nil, err
		}
		p.o.Logger.Info("a state of the past cannot be replayed", zap.Uint64("index", r.index), zap.Error(err))
		bases = bases[i+1:]
		break
	}
	return nil, &BeyondReach{Oldest: p.oldest(s, bases, r.index+1)}
}

// charge makes the hold as large as a tree of so many bytes needs.
func (r *replay) charge(bytes int64) error {
	more := replayMemory + bytes - r.charged
	if more <= 0 {
		return nil
	}
	take := r.hold.Try
	if r.sure {
		take = r.hold.Take
	}
	err := take(more)
	if err == nil {
		r.charged += more
	}
	return err
}

// load reads a snapshot, and charges its nodes as they come.
func (r *replay) load(ctx context.Context, p *Past, base file) error {
	r.store = store.New(store.Options{HistorySize: 1})
	abridge := r.scope.abridger()
	defer r.store.Abridge(abridge)
	if base.name == "" {
		return r.charge(0)
	}
	var loaded int64
	r.store.Abridge(func(key, value string) string {
		value = abridge(key, value)
		loaded += int64(len(path.Base(key)) + len(value) + nodeMemory)
		return value
	})
	var interruption error
	check := func() error {
		interruption = cmp.Or(ctx.Err(), r.charge(loaded))
		return interruption
	}
	var install func()
	err := p.loadSnapshot(base, func(payload io.Reader) (err error) {
		install, err = r.store.Prepare(wait.Checked(payload, check))
		return err
	})
	if err = cmp.Or(interruption, err); err == nil {
		install()
		r.store.Publish(base.index, base.term)
	}
	return err
}

// run applies the log from a base to the upper milestone, and checks that it has arrived there.
func (r *replay) run(ctx context.Context, p *Past, base file) error {
	recordOf, stop := p.recordsFrom(base.index)
	defer stop()
	fromV3 := false // the last entry was a v3 request with a record
	r.machine = machine.NewPast(r.store, p.member.View().V3, func(index uint64, data []byte) ([]byte, error) {
		record := recordOf(index)
		fromV3 = record != nil && data != nil
		return record, nil
	})
	r.State = State{
		View: r.store.View(), Time: r.lower.moment().Time,
		revision: r.lower.revision, marked: r.lower.index, leased: map[string]uint64{},
	}
	if r.scope.Next {
		r.store.Witness(r.noteWritten)
	}
	from := wal.Position{Index: base.index, Term: base.term}
	err := p.readLog(from, wal.Position{Index: r.upper.raftIndex, Term: r.upper.term}, func(e wal.Entry) error {
		fromV3, r.written = false, nil
		if err := r.machine.ReplayEntry(e.Index, e.Term, raftpb.EntryType(e.Type), e.Data); err != nil {
			return err
		}
		return r.applied(ctx, e, fromV3)
	})
	if arrived := r.store.View().Index; err == nil && arrived != r.upper.index {
		return fmt.Errorf("the replay ends at index %d, where the member was at %d", arrived, r.upper.index)
	}
	return err
}

func (r *replay) noteWritten(e *eventhistory.Event, _ bool) {
	if r.scope.names(e.Node.Key) {
		r.written = append(r.written, strings.Clone(e.Node.Key[len(store.KeysPrefix):]))
	}
}

// recordsFrom returns a function that finds the record of an entry, or nil. It is asked in the order
// of the log.
func (p *Past) recordsFrom(first uint64) (recordOf func(index uint64) []byte, stop func()) {
	next, stop := iter.Pull(p.records.from(first))
	record, more := next()
	return func(index uint64) []byte {
		for more && record.index < index {
			record, more = next()
		}
		if record.index != index {
			return nil
		}
		return record.data
	}, stop
}

// applied follows each entry. From the lower milestone on, each state may be the one that is wanted.
func (r *replay) applied(ctx context.Context, e wal.Entry, fromV3 bool) error {
	r.entries++
	r.pacer.Worked(len(e.Data))
	candidate, due := e.Index >= r.lower.raftIndex, r.entries%publishEvery == 0
	if !candidate && !due && !fromV3 && len(e.Data) < replayMemory/publishEvery {
		return nil
	}
	r.store.Publish(e.Index, e.Term)
	v := r.store.View()
	if v.Index <= r.index {
		if r.View = v; fromV3 {
			r.noteLeases(e.Data)
		}
	} else {
		r.noteTTL(e.Data)
		if !r.passed {
			r.Next, r.passed = r.written, true
		}
	}
	size := v.KeySpace()
	if err := r.charge(size.Bytes + (size.Nodes+int64(len(r.leased)+len(r.expiring)+len(r.Next)))*nodeMemory); err != nil {
		return err
	}
	return ctx.Err()
}

// Oldest returns the earliest state that the member has files for. Its time and revision are those
// of the first milestone that is not before it.
func (p *Past) Oldest() Moment {
	s := p.stock()
	return p.oldest(s, s.bases(), 0)
}

// oldest is Oldest among some bases, from an index on. Without any there is only the present.
func (p *Past) oldest(s stock, bases []file, from uint64) Moment {
	index := p.member.View().Index
	for _, base := range bases {
		if at, ok := p.indexOf(s, base); ok && at >= from {
			index = at
			break
		}
	}
	_, first := p.around(func(m milestone) bool { return m.index < index })
	m := first.moment()
	m.Index = index
	return m
}

var errFound = errors.New("found")

// indexOf returns the v2 index of a base. It remembers it, because the whole snapshot is read for it.
func (p *Past) indexOf(s stock, base file) (index uint64, ok bool) {
	p.indexing.Lock()
	defer p.indexing.Unlock()
	if index, ok = p.indexes[base.name]; ok {
		return index, true
	}
	var err error
	if base.name == "" { // the log of a member that was restored or sent a snapshot begins later
		v := p.member.View()
		to := wal.Position{Index: v.RaftIndex, Term: v.RaftTerm}
		ok = errors.Is(p.readLog(wal.Position{}, to, func(wal.Entry) error { return errFound }), errFound)
	} else {
		err = p.loadSnapshot(base, func(payload io.Reader) (err error) {
			index, err = store.Scan(payload, func(store.Entry) {})
			return err
		})
		ok = err == nil
	}
	maps.DeleteFunc(p.indexes, func(name string, _ uint64) bool {
		return name != "" && !slices.ContainsFunc(s.snapshots, func(f file) bool { return f.name == name })
	})
	if ok {
		p.indexes[base.name] = index
	}
	return index, ok
}

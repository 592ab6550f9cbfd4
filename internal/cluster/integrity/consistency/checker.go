package consistency

import (
	"context"
	"errors"
	"io/fs"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"

	"pando/internal/member/verdict"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/store"
)

// Member is what a Checker needs of the member that it runs in. Any goroutine may call it.
type Member interface {
	MemberID() uint64
	// Leader is 0 while none is known.
	Leader() uint64
	Learners() []uint64
	View() *store.View
	// Do takes a command through the log.
	Do(ctx context.Context, c store.Command) (store.Result, error)
	// Quarantine is called when a quarantine begins, and returns when ctx has ended with it.
	Quarantine(ctx context.Context)
}

// Options configure a Checker. With neither AtStart nor Every, the member still reports to the
// others, but it judges nobody and is quarantined only for Damage.
type Options struct {
	AtStart  bool          // compare before keys are served
	Every    time.Duration // between comparisons; 0: this member asks for none
	Election time.Duration // the election timeout, by which all patience is measured
	DataDir  string
	Forget   bool         // drop the stored findings: the operator has chosen this member's data
	Damage   func() error // what is known to be wrong with the v3 database
	Logger   *zap.Logger
}

func (o *Options) off() bool { return !o.AtStart && o.Every == 0 }

// Checker compares one member with the others. Any goroutine may call its methods.
type Checker struct {
	options Options
	member  Member
	peers   peer.Network
	life    context.Context // ends at Close
	end     context.CancelFunc
	wg      sync.WaitGroup

	verdict   atomic.Pointer[verdict.Verdict]
	serving   atomic.Pointer[context.Context]
	servingV3 atomic.Pointer[context.Context] // see V3
	requested chan struct{}                   // capacity 1
	started   atomic.Bool                     // the stored verdict is in effect
	file      verdictFile

	// Owned by Start, and then by the goroutine that runs the rounds.
	stopServing context.CancelCauseFunc
	stopV3      context.CancelCauseFunc
	lift        func() // ends the quarantine and waits for that; nil without one
	lastV3      hashedV3

	mu       sync.Mutex
	changed  chan struct{} // closed and replaced when anything below changes
	waiting  *checkpoint   // its round has not begun
	abandon  func()        // ends the round of the last checkpoint
	reports  []ownReport   // the last few
	progress progress
}

// progress is how far the rounds have come. The numbers are log indexes of checkpoints.
type progress struct {
	seen    uint64 // applied
	hashed  uint64 // hashed, or given up
	settled uint64 // another try would tell no more about this member
	ended   uint64
	endedAt time.Time
	took    time.Duration // to hash
	agreed  time.Time     // when this member last agreed with a majority

	damageChanged bool // and the verdict does not show it yet
}

// New returns a Checker in which nothing runs yet.
func New(o Options) *Checker {
	c := &Checker{options: o, changed: make(chan struct{}), requested: make(chan struct{}, 1), abandon: func() {}}
	c.life, c.end = context.WithCancel(context.Background())
	c.progress.endedAt = time.Now()
	c.verdict.Store(&verdict.Verdict{})
	c.beginServing()
	c.beginV3()
	return c
}

// Start puts the stored verdict into effect and begins to compare.
func (c *Checker) Start(m Member, peers peer.Network) error {
	if err := c.file.load(c.options.DataDir, m.MemberID()); err != nil {
		return err
	}
	c.member, c.peers = m, peers
	route.Handle(peers, c.answer)
	if c.options.Forget {
		c.save(func(stored *verdict.Verdict) { *stored = verdict.Verdict{Member: stored.Member} })
	}
	if !c.options.off() {
		c.adopt(new(c.file.last()))
	}
	c.gateV3()
	c.started.Store(true)
	c.wg.Go(c.runRounds)
	c.wg.Go(c.schedule)
	return nil
}

// Close ends all work, waits for it, and releases the database.
func (c *Checker) Close() {
	c.end()
	c.wg.Wait()
	if c.lift != nil {
		c.lift()
	}
	c.update(c.dropWaiting)
}

// Serving returns a context that ends when this member is quarantined. Its cause is for clients.
func (c *Checker) Serving() context.Context { return *c.serving.Load() }

// Refusal returns the error for clients while this member is quarantined, and nil otherwise.
func (c *Checker) Refusal() error {
	if serving := c.Serving(); serving.Err() != nil {
		return context.Cause(serving)
	}
	return nil
}

// Verdict is what has been found. The caller must not change it.
func (c *Checker) Verdict() *verdict.Verdict { return c.verdict.Load() }

// Differing lists the members with a finding.
func (c *Checker) Differing() []uint64 { return slices.Sorted(maps.Keys(c.Verdict().Findings)) }

// Agreed is when this process last found its data equal to a majority's; zero if it never has.
func (c *Checker) Agreed() time.Time {
	p, _ := c.look()
	return p.agreed
}

// Quarantined reports whether a member is, so that it must not lead. Before Start that may
// be true of any member.
func (c *Checker) Quarantined(member uint64) bool {
	return !c.started.Load() || c.Verdict().Findings[member].Kind.Quarantined()
}

// Copying is called before a snapshot at a log index replaces this member's state. When it returns
// nil, the member knows durably that its state is no evidence against another one.
func (c *Checker) Copying(index uint64) error {
	if !c.started.Load() {
		return errors.New("this member is still starting")
	}
	err := c.file.update(func(stored *verdict.Verdict) { stored.CopiedAt = max(stored.CopiedAt, index) })
	if errors.Is(err, fs.ErrNotExist) {
		return nil // a directory that has kept etcd 2.0's layout has no place for the file
	}
	return err
}

// MaySendSnapshot returns an error if this member's state must not replace that of another one.
func (c *Checker) MaySendSnapshot(to uint64) error {
	v := c.Verdict()
	if f := v.Findings[to]; f.Kind == verdict.Keeper && slices.Contains(f.From, v.Member) {
		return errors.New("the receiver " + f.Kind.Advice())
	}
	return c.Refusal()
}

// update changes what mu guards, and wakes those who wait for that.
func (c *Checker) update(change func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	change()
	close(c.changed)
	c.changed = make(chan struct{})
}

// look returns the progress, and a channel that is closed when it changes.
func (c *Checker) look() (progress, <-chan struct{}) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.progress, c.changed
}

// await waits until the progress meets a condition or ctx ends, and returns the progress then.
func (c *Checker) await(ctx context.Context, meets func(progress) bool) progress {
	for {
		p, changed := c.look()
		if meets(p) || !wait.For(ctx, changed) {
			return p
		}
	}
}

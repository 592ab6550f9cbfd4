package past

import (
	"context"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"pando/internal/host/datadir"
	"pando/internal/host/fsys"
	"pando/internal/network/peer"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/store"
)

// Member is the member whose past is kept. Any goroutine may call its methods.
type Member interface {
	// View is the state as last published.
	View() *store.View
	// Database is the v3 half.
	Database() *v3db.Database
	// LeadsIn returns the term in which the member leads, or 0. It is not called before Run.
	LeadsIn() uint64
	// PandoPeers lists the other members that may keep a past.
	PandoPeers() []uint64
	// FreeBytes is how much can be written to the fuller disk.
	FreeBytes() int64
	// AwaitCollection comes before work on so many bytes, and waits while garbage endangers the process.
	AwaitCollection(bytes int)
}

// Options configure a Past.
type Options struct {
	FS              fsys.FS
	SnapDir, WALDir string
	Keep            time.Duration // how far back the retired files reach
	Bytes           int64         // how much they may take; with 0 none are kept
	Now             func() time.Time
	Peers           peer.Network
	Election        time.Duration // the limit for their answers grows with it
	Logger          *zap.Logger
}

// Past is the earlier states of one member. Any goroutine may call its methods.
type Past struct {
	o      Options
	member Member
	// dir has the files. logDir has the retired segments if the log is on another disk.
	dir, logDir string

	mu      sync.Mutex
	pending []milestone // not written yet
	latest  milestone
	exact   *rate.Limiter // of milestones that do not replace the one before

	writing             sync.Mutex // held by whoever adds to a journal
	milestones, records journal
	foreign             bool   // another program has written the log since the last milestone
	unmarked            uint64 // where the log ended then, or when milestones were found to be lost
	closed              bool
	copied              atomic.Uint64 // see RecordsCopied

	marked, added chan struct{} // capacity 1: there is a milestone, or a retired file
	warning       rate.Sometimes
	shortened     rate.Sometimes

	looking  sync.Mutex // held while the milestones are searched
	indexing sync.Mutex // guards indexes
	indexes  map[string]uint64
}

// New writes no file, and comes before the log is opened. The caller calls Open and then Run.
func New(m Member, o Options) *Past {
	dir := filepath.Join(filepath.Dir(o.SnapDir), datadir.Past)
	p := &Past{
		o: o, member: m, dir: dir, logDir: filepath.Join(o.WALDir, datadir.Past),
		exact:      rate.NewLimiter(rate.Every(milestoneEvery), exactMilestones),
		milestones: journal{fs: o.FS, dir: dir, suffix: ".marks"}, records: journal{fs: o.FS, dir: dir, suffix: ".records"},
		marked: make(chan struct{}, 1), added: make(chan struct{}, 1),
		indexes: map[string]uint64{},
		warning: rate.Sometimes{Interval: time.Hour}, shortened: rate.Sometimes{Interval: time.Hour},
	}
	marked := lastWritten(o.FS, dir, ".marks")
	p.foreign = !marked.IsZero() && lastWritten(o.FS, o.WALDir, ".wal").Sub(marked) > milestoneSlack
	route.Handle(o.Peers, p.answerPeer)
	return p
}

// milestoneSlack is how long before the end of the log a crash may have left the last milestone. If it is
// older, etcd or an earlier release has run on the directory. A shorter run is not noticed, so this
// also bounds the error of a time.
const milestoneSlack = 5 * milestoneEvery

// lastWritten is when the newest file of a kind was changed; zero if there is none.
func lastWritten(from fsys.FS, dir, suffix string) time.Time {
	entries, _ := from.ReadDir(dir)
	for _, e := range slices.Backward(entries) {
		if !strings.HasSuffix(e.Name(), suffix) {
			continue
		}
		if info, err := e.Info(); err == nil {
			return info.ModTime()
		}
	}
	return time.Time{}
}

// Open is called when the start can no longer fail, with the index at which the log ended. Files
// without milestones, or with milestones beyond it, are of another log, and are removed.
func (p *Past) Open(last uint64) {
	p.writing.Lock()
	defer p.writing.Unlock()
	cut := p.milestones.open()
	p.records.open()
	if p.milestones.last == 0 || max(p.milestones.last, p.records.last) > last {
		p.warn(errors.Join(p.milestones.close(), p.records.close(), p.o.FS.RemoveAll(p.dir), p.o.FS.RemoveAll(p.logDir)))
		p.milestones.last, p.records.last, cut = 0, 0, false
	}
	if p.copied.Store(p.records.last); p.foreign || cut {
		p.unmarked = last
	}
}

// Retire implements raft.Config.Retire. The file is durable in its new place when the journal is
// synced next; if it is lost before, the past is shorter.
func (p *Past) Retire(name string) error {
	moveTo := func(dir string) bool {
		return p.o.FS.MkdirAll(dir, 0o700) == nil && p.o.FS.Rename(name, filepath.Join(dir, filepath.Base(name))) == nil
	}
	if moved := p.o.Bytes > 0 && (moveTo(p.dir) || filepath.Ext(name) == ".wal" && moveTo(p.logDir)); !moved {
		return p.o.FS.Remove(name)
	}
	wait.Signal(p.added)
	return nil
}

// RecordsCopied implements v3db.Options.RecordsCopied.
func (p *Past) RecordsCopied() uint64 { return p.copied.Load() }

// pruneEvery is how often the free room is looked at while files are kept.
const pruneEvery = time.Second

// Run writes the journals and removes old files until ctx ends. It sleeps while nothing changes and
// no file is retired.
func (p *Past) Run(ctx context.Context) {
	var pruner pruner
	var extractor extractor
	marked, prune, waking := p.marked, time.After(pruneEvery), (<-chan time.Time)(nil)
	for {
		select {
		case <-marked:
			p.flush()
			if marked, waking = nil, time.After(milestoneEvery); prune == nil {
				prune = time.After(pruneEvery)
			}
		case <-waking:
			marked = p.marked
		case <-p.added:
			prune = time.After(0)
		case <-prune:
			extractor.extractAll(ctx, p)
			if prune = nil; pruner.prune(p) {
				prune = time.After(pruneEvery)
			}
		case <-ctx.Done():
			return
		}
	}
}

// Close makes the journals durable. It comes after Run, and before the database is closed.
func (p *Past) Close() {
	p.flush()
	p.writing.Lock()
	defer p.writing.Unlock()
	p.closed = true
	p.warn(errors.Join(p.milestones.close(), p.records.close()))
}

// copyBytes is about how many bytes of records are in memory at a time.
const copyBytes = 1 << 20

// flush writes the pending milestones, and the records of all that is published. Milestones that cannot be
// written wait for the next time. Records are given up, or the database would keep them for ever.
func (p *Past) flush() {
	p.writing.Lock()
	defer p.writing.Unlock()
	if p.closed { // a request has outlived the server
		return
	}
	p.warn(p.writeMilestones())
	upTo := p.member.View().RaftIndex
	for after := p.copied.Load(); after < upTo; p.copied.Store(after) {
		var items []item
		for _, r := range p.member.Database().CopyRecords(after, upTo, copyBytes) {
			items = append(items, item{r.Index, r.Data})
		}
		err := p.records.add(items)
		if p.warn(err); err != nil || len(items) == 0 {
			after = upTo
		} else {
			after = items[len(items)-1].index
		}
	}
}

func (p *Past) warn(err error) {
	if err != nil {
		p.warning.Do(func() { p.o.Logger.Warn("cannot keep the past for undo; writes go on", zap.Error(err)) })
	}
}

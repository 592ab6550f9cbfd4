package consistency

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/logging"
	"pando/internal/member/verdict"
	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/store"
)

// checkpoint is both halves of the state at one log index.
type checkpoint struct {
	v2    *store.View
	v3    *v3db.Frozen
	round context.Context // ends at the next checkpoint
}

// Checkpoint is called by whoever applies a checkpoint, with the state at it. It does not wait.
func (c *Checker) Checkpoint(view *store.View, db *v3db.Database) {
	frozen := db.Freeze(view.RaftIndex)
	c.update(func() {
		c.abandon()
		c.dropWaiting()
		c.waiting = &checkpoint{v2: view, v3: frozen}
		c.waiting.round, c.abandon = context.WithCancel(c.life)
		c.progress.seen = view.RaftIndex
		if c.life.Err() != nil {
			c.dropWaiting()
		}
	})
}

// dropWaiting releases a checkpoint whose round has not begun. The caller holds mu.
func (c *Checker) dropWaiting() {
	if c.waiting != nil && c.waiting.v3 != nil {
		c.waiting.v3.Close()
	}
	c.waiting = nil
}

// runRounds runs one round after the other until Close.
func (c *Checker) runRounds() {
	for c.life.Err() == nil {
		if c.await(c.life, func(p progress) bool { return p.seen > p.ended || p.damageChanged }).damageChanged {
			c.adopt(c.Verdict())
			c.update(func() { c.progress.damageChanged = false })
		}
		var at *checkpoint
		c.update(func() { at, c.waiting = c.waiting, nil })
		if at == nil {
			continue
		}
		if own, ok := c.hash(at); ok && !c.options.off() {
			c.compare(at, own)
		}
		c.update(func() {
			p, index := &c.progress, at.v2.RaftIndex
			p.hashed, p.ended, p.endedAt = index, index, time.Now()
		})
	}
}

// hashedV3 is the last digest of the database.
type hashedV3 struct {
	digest   v3db.Digest
	fromEtcd bool
	stamp    v3db.Stamp // zero if the digest must not be used again
	began    time.Time
	took     time.Duration
}

// rereadAfter is how long the digest of an unchanged database is used. Failing hardware changes no stamp.
const rereadAfter = time.Hour

// refresh reads the database unless it is unchanged and undisputed. It returns the time that was saved.
func (h *hashedV3) refresh(f *v3db.Frozen, disputed bool, pace func(int) error) (saved time.Duration, err error) {
	stamp, settled := f.Stamp()
	if settled && stamp == h.stamp && !disputed && time.Since(h.began) < rereadAfter {
		return h.took, nil
	}
	*h = hashedV3{began: time.Now()}
	if h.digest, h.fromEtcd, err = f.Digest(pace); err == nil && settled {
		h.stamp, h.took = stamp, time.Since(h.began)
	}
	return 0, err
}

// hash makes this member's report and offers it to the others. It releases the database.
func (c *Checker) hash(at *checkpoint) (own report, ok bool) {
	if at.v3 == nil {
		return own, false
	}
	began, pace := time.Now(), wait.Pace(at.round)
	saved, err := c.lastV3.refresh(at.v3, len(c.Verdict().Findings) > 0, pace)
	own.V3, own.FromEtcd = c.lastV3.digest, c.lastV3.fromEtcd
	at.v3.Close()
	if err == nil {
		own.V2, err = at.v2.Digest(pace)
	}
	if err != nil {
		if at.round.Err() == nil {
			c.options.Logger.Error("cannot hash this member's data", zap.Error(err))
		}
		return own, false
	}
	stored := c.file.last()
	own.Spread, own.Copied, own.Finding = stored.Spread, stored.CopiedAt > 0, c.withDamage(*c.Verdict()).Own()
	index, took := at.v2.RaftIndex, time.Since(began)
	c.update(func() {
		c.reports = append(c.reports[max(len(c.reports)+1-keptReports, 0):], ownReport{index, own})
		c.progress.hashed, c.progress.took = index, took+saved // the others may have to read theirs
	})
	c.options.Logger.Debug("hashed this member's data",
		zap.Uint64("index", index), zap.Duration("took", took), zap.Bool("v3 unchanged", saved > 0),
		zap.Any("report", own))
	return own, true
}

// compare fetches the others' reports, and acts on them.
func (c *Checker) compare(at *checkpoint, own report) {
	self, index := c.member.MemberID(), at.v2.RaftIndex
	t := &tally{learners: c.member.Learners(), reports: map[uint64]report{self: own}}
	for _, m := range at.v2.Members() {
		t.members = append(t.members, m.ID)
	}
	if !slices.Contains(t.members, self) {
		return // the checkpoint is older than this member
	}
	settle := func() { c.update(func() { c.progress.settled = index }) }
	missed := c.gather(at.round, index, t, func() { // a start need not wait for the slowest
		switch findings := t.judge(c.Verdict().Findings); {
		case findings[self].Kind.Quarantined():
			c.adopt(&verdict.Verdict{Member: self, Findings: findings, Spread: own.Spread})
			settle()
		case findings == nil && c.Refusal() == nil && t.majority() != nil:
			settle()
		}
	})
	v := &verdict.Verdict{Member: self, Findings: t.judge(c.Verdict().Findings)}
	v.Spread = own.Spread || own.FromEtcd && t.complete() && v.Findings == nil
	if t.undisputed(v.Findings) {
		c.save(func(stored *verdict.Verdict) {
			if stored.CopiedAt < index { // else another snapshot has come during this round
				stored.CopiedAt = 0
			}
		})
	}
	c.adopt(v)
	agrees := v.Own() == "" && slices.Contains(t.majority(), self)
	if agrees {
		c.update(func() { c.progress.agreed = time.Now() })
	}
	if agrees || t.complete() || v.Own() == "" && !missed && at.round.Err() == nil {
		settle()
	}
}

// adopt puts a verdict into effect and saves it. A failed save is repeated after the next round.
func (c *Checker) adopt(v *verdict.Verdict) {
	v = c.withDamage(*v)
	before := c.verdict.Swap(v)
	switch quarantined := v.Own().Quarantined(); {
	case quarantined && c.lift == nil:
		c.stopServing(errors.New("etcdserver: corrupt cluster: this member " + v.Own().Advice()))
		ctx, cancel := context.WithCancel(c.life)
		var running sync.WaitGroup
		running.Go(func() { c.member.Quarantine(ctx) })
		c.lift = func() { cancel(); running.Wait() }
	case !quarantined && c.lift != nil:
		c.lift()
		c.lift = nil
		c.beginServing()
	}
	c.gateV3()
	if !c.options.off() { // else v does not come from the file
		c.save(func(stored *verdict.Verdict) { stored.Findings, stored.Spread = v.Findings, v.Spread })
	}
	c.logChanges(before, v)
}

func (c *Checker) save(change func(*verdict.Verdict)) {
	if err := c.file.update(change); err != nil {
		c.options.Logger.Error("cannot save the result of comparing the members, will retry", zap.Error(err))
	}
}

func (c *Checker) beginServing() {
	serving, stop := context.WithCancelCause(context.Background())
	c.stopServing = stop
	c.serving.Store(&serving)
}

// logChanges logs each finding when it begins and when it ends.
func (c *Checker) logChanges(before, now *verdict.Verdict) {
	name := func(id uint64) string {
		if id == now.Member {
			return "this member"
		}
		return fmt.Sprintf("member %x", id)
	}
	for id, f := range now.Findings {
		if f.Kind != before.Findings[id].Kind {
			c.options.Logger.Error("alarm CORRUPT: "+name(id)+" "+f.Kind.Advice(),
				zap.String("differs in", f.Parts), zap.String("from", fmt.Sprintf("%x", f.From)))
		}
	}
	for id := range before.Findings {
		if _, still := now.Findings[id]; !still {
			c.options.Logger.Info("the alarm CORRUPT has ended for "+name(id), logging.MarkKeep)
		}
	}
}

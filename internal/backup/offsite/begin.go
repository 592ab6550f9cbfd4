package offsite

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/backup"
	"pando/internal/host"
	"pando/internal/security/ca"
	"pando/internal/wait"
)

// draft is a chain whose base is on the member's disk, so that a slow store holds no image.
type draft struct {
	chain       *openChain
	about, base *upload
	taken       time.Time     // it has all that was committed by then
	cost        time.Duration // of writing it
}

func (d *draft) discard() {
	d.about.close()
	d.base.close()
	*d = draft{}
}

// beginChains begins a chain now, after each Options.Every, and when it is asked to.
func (l *leader) beginChains(ctx context.Context) {
	for end := time.Now().Add(settleTime); l.o.Mark() == "" && time.Now().Before(end) && ctx.Err() == nil; {
		wait.Sleep(ctx, 20*time.Millisecond)
	}
	var d draft
	defer d.discard()
	var first sync.Once
	for ctx.Err() == nil {
		step, err := l.begin(ctx, &d)
		l.report(ctx, l.bases, d.taken, step, err)
		due, rest := d.taken.Add(l.o.Every), d.cost
		if err == nil || d.about == nil || errors.Is(err, errBroken) {
			d.discard()
			l.mu.Lock()
			l.drafting = false
			l.mu.Unlock()
		}
		if err != nil {
			wait.Sleep(ctx, max(l.bases.Pause(l.o.Bucket.every), rest))
			continue
		}
		first.Do(func() { l.checkPredecessor(ctx) })
		if err := l.removeOld(ctx); err != nil && ctx.Err() == nil {
			l.o.Logger.Warn("cannot remove old offsite backups; new ones succeed. "+
				"Allow deleting in the bucket, or add keep=0 to the URL", zap.Error(err))
		}
		wait.Sleep(ctx, rest) // bases leave the disk alone at least half of the time
		wait.SleepUnless(ctx, time.Until(due), l.chainDue)
	}
}

// checkPredecessor warns if this member cannot read the last chain before its term.
func (l *leader) checkPredecessor(ctx context.Context) {
	cat := l.o.Bucket.look(ctx)
	c := cat.find(ctx, timeline(cat.all, l.o.Mark()), func(c *chain) bool {
		return c.number < l.first && c.hasAbout
	})
	if c != nil && c.about == nil && cat.failure == nil {
		l.o.Logger.Warn("cannot read the previous leader's backups. If the members have different "+
			"keys, a restore needs all of them: put them into one file for --backup-key, and give "+
			"that to every member", zap.Error(c.flaw))
	}
}

// begin makes a new chain the current one. It continues with the draft of an attempt that has failed.
func (l *leader) begin(ctx context.Context, d *draft) (step string, err error) {
	if d.about == nil {
		if step, err := l.writeDraft(ctx, d); err != nil {
			return step, err
		}
	}
	if err := d.about.send(ctx); err != nil {
		return stepBase, l.afterBase(d, err)
	}
	// The chain is visible now. If the member still leads, any successor will take a higher number.
	if err := l.check(ctx); err != nil {
		return stepCheck, err
	}
	if err := l.beforeBase(ctx, d); err != nil {
		return stepLog, err
	}
	return stepBase, l.afterBase(d, d.base.send(ctx))
}

// beforeBase gives the new chain all that the current one has, and the current one all that the new
// base has. So no time lies between the two.
func (l *leader) beforeBase(ctx context.Context, d *draft) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if d.chain.closed {
		return errAbandoned
	}
	l.next = d.chain
	return l.extendChains(ctx, l.points.latest(l.term, math.MaxInt64), 0)
}

var errAbandoned = fmt.Errorf("the log after the base could not be uploaded; %w", errBroken)

// afterBase makes the new chain the current one, unless its upload has failed.
func (l *leader) afterBase(d *draft, failure error) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	switch {
	case d.chain.closed:
		return errAbandoned
	case failure != nil && l.next == nil:
		return failure
	case failure != nil:
		return l.abandonIfBroken(failure)
	}
	l.current.close()
	l.current, l.next, l.confirmed = d.chain, nil, l.points.now()
	select {
	case <-l.chainDue: // this chain is the answer
	default:
	}
	l.o.Logger.Info("began a chain of offsite backups", zap.String("chain", d.chain.name), zap.Int64("bytes", d.base.size))
	return nil
}

// nameChain returns the name of the next chain.
func (l *leader) nameChain(ctx context.Context) (string, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	chains, err := l.listChains(ctx, "")
	if err != nil {
		return "", err
	}
	l.drafting, l.begun = true, chainName(nextNumber(chains), host.Now(), l.o.Mark())
	return l.begun, nil
}

func (l *leader) writeDraft(ctx context.Context, d *draft) (step string, err error) {
	if err := l.check(ctx); err != nil {
		return stepCheck, err
	}
	name, err := l.nameChain(ctx)
	if err != nil {
		return stepList, err
	}
	d.taken = time.Now()
	now := l.points.now()
	if err := l.check(ctx); err != nil { // the list may have taken long
		return stepCheck, err
	}
	b := l.o.Bucket
	c := &openChain{name: name, keyID: b.keys.Load().firstID, offset: l.points.offset()}
	a, err := l.describe()
	if err != nil {
		return stepCheck, err
	}
	d.base, err = b.prepare(l.o.Scratch, name+"/"+baseName, func(w io.Writer) (err error) {
		c.last, err = l.writeBase(ctx, w)
		return err
	})
	d.chain, d.cost = c, time.Since(d.taken)
	if err != nil {
		return stepBase, err
	}
	c.last.Time += c.offset
	c.until = max(c.last.Time, now+c.offset)
	a.reach = reach{c.last, c.until, l.members()}
	d.about, err = b.prepare(l.o.Scratch, name+"/"+aboutName, func(w io.Writer) error {
		return json.NewEncoder(w).Encode(a)
	})
	return stepBase, err
}

// describe returns a chain's about, without its reach.
func (l *leader) describe() (about, error) {
	a := about{Format: format, Every: l.o.Bucket.every, Restore: l.o.Restore}
	if l.o.CA == "" {
		return a, nil
	}
	authority, err := l.o.CA.Authority()
	if err != nil {
		return a, fmt.Errorf("cannot read the CA: %w. Copy it from another member", err)
	}
	a.CACert, a.CAKey = string(ca.Encode(authority.Certificate)), string(authority.KeyPEM)
	return a, nil
}

// writeBase writes a verified backup, and returns its state. The time and the revision are those of
// the first point that includes it.
func (l *leader) writeBase(ctx context.Context, to io.Writer) (point, error) {
	image, size, err := l.source.OpenImage(ctx)
	if err != nil {
		return point{}, err
	}
	defer image.Close()
	found, err := backup.Verify(io.TeeReader(image, to), size)
	if err != nil {
		return point{}, err
	}
	p := point{Time: l.points.now(), Revision: uint64(l.o.Member.Database().Revision())}
	if later := l.points.between(found.Meta.Index-1, math.MaxUint64); len(later) > 0 {
		p = later[0]
	}
	p.Entry, p.Term, p.Index = found.Meta.Index, found.Meta.Term, found.Index
	return p, nil
}

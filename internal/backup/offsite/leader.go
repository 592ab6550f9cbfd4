package offsite

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"
	"time"

	"go.uber.org/zap"

	"pando/internal/backup/rounds"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft/wal"
)

// leader writes the chains of one term. One goroutine begins chains and another uploads the log, so
// a base that is slow or fails does not hold up the log.
type leader struct {
	*Writer
	term     uint64
	chainDue chan struct{} // capacity 1

	mu      sync.Mutex // held during uploads of the log
	current *openChain // nil if no chain can be continued
	// next is the chain whose base is on its way. That may arrive at any moment, even after its
	// request has failed. So next gets each entry before current does.
	next      *openChain
	drafting  bool            // a base has been taken, or is about to be, so all points are needed
	confirmed micros          // when the log's goroutine last knew that the member leads
	known     map[string]bool // the chains that are no news; nil before the first list
	first     uint64          // the number of this term's first chain
	begun     string          // the name of its last chain
	rounds    int
	outranked map[string]bool // the marks of the clusters whose chains it has outranked
}

// openChain is a chain that this leader has begun.
type openChain struct {
	name   string
	keyID  string
	offset micros // of the wall clock when it began: within a chain, times never jump
	last   point  // the store has the entries up to here
	until  micros // the store knows that last was the state until then
	logs   int
	signs  int // that were attempted, so that no name is used twice
	closed bool

	unsent      *upload // the next log object, or nil
	unsentReach reach
}

func (c *openChain) close() {
	if c != nil {
		c.unsent.close()
		c.closed = true
	}
}

func (w *Writer) newLeader(term uint64) *leader {
	return &leader{
		Writer: w, term: term, chainDue: make(chan struct{}, 1), confirmed: w.points.now(),
		outranked: map[string]bool{},
	}
}

// lead returns when the term or ctx has ended.
func (w *Writer) lead(ctx context.Context, term uint64) {
	l := w.newLeader(term)
	inTerm, end := context.WithCancel(ctx)
	var loops sync.WaitGroup
	loops.Go(func() { l.beginChains(inTerm) })
	loops.Go(func() { l.uploadLogs(inTerm) })
	for {
		_, changed := w.o.Member.WatchLeader()
		if w.o.Member.LeadsIn() != term || !wait.SleepUnless(ctx, wait.UntilBeat(time.Second), changed) {
			break
		}
	}
	end()
	loops.Wait()
	l.finish(context.WithoutCancel(ctx))
}

// finish uploads the last entries of the term, which the base of any successor has too. It omits
// those that the member has applied long after it was known to lead, because their times are wrong.
func (l *leader) finish(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, rounds.StopPatience)
	defer cancel()
	if l.o.Checker.Verdict().Own() == "" {
		by := l.confirmed + micros((l.o.Bucket.every + settleTime).Microseconds())
		if err := l.extendChains(ctx, l.points.latest(l.term, by), 0); err != nil {
			l.o.Logger.Warn("the offsite backup lacks this leader's last writes", zap.Error(err))
		}
	}
	l.abandon()
}

// check returns nil if the member still leads, and has all committed writes and the right data.
func (l *leader) check(ctx context.Context) error {
	switch differs, err := l.source.Confirm(ctx); {
	case err != nil:
		return err
	case differs:
		return errors.New("this member's data differs from another's")
	case l.o.Member.LeadsIn() != l.term:
		return errNoQuorum
	case l.o.Mark() == "":
		return errors.New("the cluster has no founding mark yet: " +
			"it gets one when all members are up, and run Pando 1.2 or later")
	}
	return l.o.Bucket.loadKeys()
}

// report publishes an outcome, unless the end of the term has caused it.
func (l *leader) report(ctx context.Context, to *rounds.Outcomes, began time.Time, step string, err error) {
	if ctx.Err() != nil {
		return
	}
	if err != nil {
		l.countFailure(step)
	}
	to.Report(began, err)
}

var errNoChain = errors.New("no chain has its base yet")

func (l *leader) uploadLogs(ctx context.Context) {
	every := l.o.Bucket.every
	for pause := every; wait.Sleep(ctx, pause); {
		began := time.Now()
		step, err := l.round(ctx)
		pause = every - time.Since(began)
		if !errors.Is(err, errNoChain) { // beginChains reports why
			l.report(ctx, l.logs, began, step, err)
			pause = min(pause, l.logs.Pause(every))
		}
	}
}

// round returns nil if the bucket has all that was committed when it was called. If no log
// object shows readers that time, a sign of life does.
func (l *leader) round(ctx context.Context) (step string, err error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	c, now := l.current, l.points.now()
	if c == nil {
		if l.next != nil { // a cluster must not seem lost while its first base is on its way
			_ = l.leaveSign(ctx, l.next, l.next.until) // beginChains reports a failing store
		}
		return "", errNoChain
	}
	if err := l.check(ctx); err != nil {
		return stepCheck, err
	}
	l.confirmed = now
	if err := l.extendChains(ctx, l.points.latest(l.term, math.MaxInt64), now); err != nil {
		return stepLog, err
	}
	if !l.drafting {
		l.points.forget(c.last.Entry)
		jump := l.points.offset() - c.offset
		if max(jump, -jump) > 3*pointEvery || c.keyID != l.o.Bucket.keys.Load().firstID {
			l.askForChain()
		}
	}
	// This comes first, because a sign of life would bring back a folder that the store has lost.
	if err := l.checkStored(ctx, c); err != nil {
		return stepList, l.abandonIfBroken(err)
	}
	if c.until < now+c.offset {
		return stepLog, l.leaveSign(ctx, c, now+c.offset)
	}
	return "", nil
}

// leaveSign tells readers that the cluster runs, and that the chain's last entry was still the last
// one at a time. A sign of life holds no data, so it is not read back.
func (l *leader) leaveSign(ctx context.Context, c *openChain, until micros) error {
	c.signs++
	name := c.name + "/" + fmt.Sprintf(signPattern, c.signs)
	var sign bytes.Buffer
	err := l.o.Bucket.encode(&sign, name, func(w io.Writer) error {
		return json.NewEncoder(w).Encode(reach{c.last, until, l.members()})
	})
	if err != nil {
		return err
	}
	return l.o.Bucket.put(ctx, name, bytes.NewReader(sign.Bytes()), int64(sign.Len()))
}

// checkStored notices a store that has lost objects, and another cluster's chains.
func (l *leader) checkStored(ctx context.Context, c *openChain) error {
	chains, err := l.listChains(ctx, c.name)
	if err != nil {
		return err
	}
	l.outrank(chains)
	l.rounds++
	listed := slices.ContainsFunc(chains, func(other *chain) bool { return other.name == c.name })
	if listed && l.rounds%(1+(c.logs+c.signs)/20) != 0 { // a long list is read less often
		return nil
	}
	stored, err := l.o.Bucket.objectsOf(ctx, c.name)
	if err == nil && (!stored.hasAbout || !stored.hasBase || len(stored.logs) < c.logs) {
		return fmt.Errorf("the store has lost objects of %s; %w", c.name, errBroken)
	}
	return err
}

// outrank asks for a chain if the newest one is not this leader's.
//
// If that chain is another cluster's, the timelines then alternate, so a restore of the latest state
// is refused, and does not give the other's data. That happens once for each cluster, or two would
// take turns for ever. An overlooked chain has no writer any more, so it is always outranked.
func (l *leader) outrank(chains []*chain) {
	if len(chains) == 0 || l.drafting { // the draft may have a lower number
		return
	}
	switch newest := chains[0]; {
	case newest.name == l.begun:
	case l.hasOverlooked(newest):
		l.askForChain()
	case !l.outranked[newest.mark]:
		l.outranked[newest.mark] = true
		l.askForChain()
	}
}

// hasOverlooked reports whether a chain of this cluster is older than this leader's last chain. If its
// number is higher nonetheless, an incomplete listing has hidden it, and a restore would prefer it.
func (l *leader) hasOverlooked(c *chain) bool {
	last := parseChain(l.begun)
	return last != nil && c.mark == last.mark && c.begun.Before(last.begun)
}

// listChains reports the chains that have appeared since this leader first looked. A deposed
// leader's request may arrive late, but its chain has no higher number. The caller holds l.mu.
func (l *leader) listChains(ctx context.Context, from string) ([]*chain, error) {
	chains, err := l.o.Bucket.chains(ctx, from)
	if err != nil {
		return nil, err
	}
	if l.known == nil {
		l.first = nextNumber(chains)
	}
	for _, c := range chains {
		ours := c.mark == l.o.Mark() && (c.number <= l.first || c.name == l.begun || l.hasOverlooked(c))
		if l.known != nil && !l.known[c.name] && !ours {
			l.countFailure(stepConflict)
			l.o.Logger.Error("another cluster writes its backups to this URL: stop the one that should "+
				"not exist, such as a second restore, or give each a prefix of its own",
				zap.String("chain", c.name))
		}
	}
	if from == "" { // the list is whole, so removed chains can be forgotten
		l.known = map[string]bool{}
	}
	for _, c := range chains {
		l.known[c.name] = true
	}
	return chains, nil
}

func (l *leader) askForChain() {
	wait.Signal(l.chainDue)
}

// abandon gives up both chains: current must not get ahead of next. The caller holds l.mu.
func (l *leader) abandon() {
	l.current.close()
	l.next.close()
	l.current, l.next = nil, nil
}

func (l *leader) abandonIfBroken(err error) error {
	if errors.Is(err, errBroken) {
		l.abandon()
		l.askForChain()
	}
	return err
}

// extendChains uploads the log up to an entry, which was the last one at a time. The caller holds l.mu.
func (l *leader) extendChains(ctx context.Context, upTo uint64, at micros) error {
	if l.current == nil {
		return nil
	}
	for _, c := range []*openChain{l.next, l.current} {
		for c != nil && c.last.Entry < upTo {
			if err := l.extend(ctx, c, upTo, at); err != nil {
				return l.abandonIfBroken(err)
			}
		}
	}
	return nil
}

var errLeftLog = fmt.Errorf("entries have left the log before they were uploaded; %w", errBroken)

// extend adds one log object to a chain.
func (l *leader) extend(ctx context.Context, c *openChain, upTo uint64, at micros) error {
	if c.unsent == nil {
		// The followers can commit an entry a moment before the leader's own disk has it.
		isGap := func(err error) bool { return errors.Is(err, wal.ErrGap) }
		err := retry(ctx, isGap, func() error { return l.prepareLog(c, upTo, at) })
		if isGap(err) {
			return errLeftLog
		}
		if err != nil {
			return err
		}
	}
	if err := c.unsent.send(ctx); err != nil {
		return err
	}
	c.unsent.close()
	c.last, c.until, c.unsent = c.unsentReach.Last, c.unsentReach.Until, nil
	c.logs++
	return nil
}

func (l *leader) prepareLog(c *openChain, upTo uint64, at micros) (err error) {
	points := l.points.between(c.last.Entry, upTo)
	if len(points) == 0 {
		return errLeftLog
	}
	for i := range points {
		points[i].Time += c.offset
	}
	last := points[len(points)-1]
	head := logHead{reach{last, last.Time, l.members()}, c == l.current, points}
	if last.Entry == upTo {
		head.Until = max(last.Time, at+c.offset)
	}
	c.unsentReach = head.reach
	c.unsent, err = l.o.Bucket.prepare(l.o.Scratch, c.name+"/"+logName(c.last.Entry+1), func(to io.Writer) error {
		w := bufio.NewWriter(to)
		write := func(e wal.Entry) error { return writeEntry(w, e) }
		return cmp.Or(json.NewEncoder(w).Encode(head), l.o.ReadLog(c.last.position(), last.position(), write), w.Flush())
	})
	return err
}

func (l *leader) members() (all []peer.Member) {
	for _, m := range l.o.Member.View().Members() {
		all = append(all, peer.Member{ID: m.ID, Name: m.Name, PeerURLs: m.PeerURLs})
	}
	return all
}

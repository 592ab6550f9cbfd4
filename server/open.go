package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"go.uber.org/zap"

	"pando/internal/cluster/sites"
	"pando/internal/cluster/start/bootstrap"
	"pando/internal/host/datadir"
	"pando/internal/member/founding"
	"pando/internal/member/housekeeping"
	"pando/internal/network/peer"
	"pando/internal/wait"
	"pando/raft"
)

// open completes a start. It waits until the member has caught up, lets requests for keys through,
// and then keeps house until ctx ends. An error ends the member.
func (p *parts) open(ctx context.Context) error {
	m, fresh := p.member, p.begin.Empty
	if !p.awaitCatchUp(ctx) || (p.cfg.SelfManaged() && !wait.For(ctx, p.rollCall.Checked())) {
		return nil
	}
	repaired := p.begin.Journal.Notes().Place != nil
	if err := p.repairs.Finish(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	record := &housekeeping.Record{Member: m, Guard: p.restrictions, ClientURLs: p.ports.Advertised()}
	duties := []housekeeping.Duty{p.migration, p.rollCall, p.begin.Mark, &sites.Warning{Member: m}}
	if p.enrollment != nil {
		record.Moving, duties = p.begin.Identity, append(duties, p.enrollment)
	}

	if m.View().Removed(m.MemberID()) {
		return raft.ErrRemoved
	}
	if !fresh {
		p.migration.Resumed()
	}
	if err := p.restrictions.Inherit(fresh); err != nil {
		return err
	}
	if !m.Account.LimitKeys(p.cfg.Limits.Memory) {
		p.log.Warn("the keys already take far more memory than --memory-limit leaves them, so it does not bound the v3 keys. " +
			"Raise it to three times pando_key_memory_bytes or more, and restart")
	}
	p.auth.WarnOfGuest()
	p.gate.CheckReplayed()
	if err := p.beforeKeys(ctx, record); err != nil || ctx.Err() != nil {
		return err
	}
	err := p.earlier.Listen(ctx, m.RequestTimeout()/2) // no waiting request times out
	if err != nil || ctx.Err() != nil {
		return err
	}
	m.Open()

	if err := p.migration.MayBegin(ctx); err != nil || ctx.Err() != nil { // the first etcd may connect only now
		return err
	}
	record.Publish(ctx)
	loop := housekeeping.Loop{Member: m, Clock: p.clock, Record: record, Versions: p.gate, Duties: duties}
	loop.Run(ctx, func() { p.options.Settled(p.ports.ClientURLs(), fresh && !repaired) })
	return nil
}

// awaitCatchUp waits until the member is ready, or turns out to have been removed. If that takes
// long, the log says why. It returns false if ctx ends first.
func (p *parts) awaitCatchUp(ctx context.Context) bool {
	m := p.member
	if !wait.For(ctx, m.Replayed()) {
		return false
	}
	// As a leader, this member must not send its log to an etcd that is kept out.
	p.migration.Resumed()
	p.links.Update()
	if !founding.HadLeader(m.View()) && !m.Record().Started() { // an earlier release has begun the directory
		p.begin.Mark.SetBlank(true)
	}
	for pause := (leaderPatience + 1) * p.cfg.Election; ; pause = time.Minute {
		select {
		case <-m.Ready():
			p.begin.Mark.SetBlank(false)
			p.begin.CaughtUp()
			return true
		case <-ctx.Done():
			return false
		case <-time.After(pause):
		}
		if m.View().Removed(m.MemberID()) {
			return true
		}
		p.log.Info("this member does not serve keys yet: " + p.whyNotReady())
	}
}

// caughtUpBefore reports whether the replayed state may be shown without a leader. etcd and earlier
// releases do not note that a directory is blank, but their members publish their names only after a catch-up.
func (p *parts) caughtUpBefore(id uint64) bool {
	record, _ := p.member.View().Member(id)
	return !p.begin.Mark.Blank() && record.Started()
}

// awaitConnection clears p.connecting when the member has had the time to hear a leader. A self-managed
// member connects only after its first roll call, which a hung peer can make long.
func (p *parts) awaitConnection(ctx context.Context) {
	if wait.For(ctx, p.rollCall.Checked()) && wait.Closed(p.links.Joined()) {
		wait.Sleep(ctx, leaderPatience*p.cfg.Election)
	}
	p.connecting.Store(false)
}

// announceStart calls Options.Started when the member serves keys, or cannot expect to catch up.
func (p *parts) announceStart(ctx context.Context) {
	m := p.member
	wait.For(ctx, m.Replayed())
	giveUp := time.Now().Add(leaderPatience * p.cfg.Election)
	hopeful := func() bool {
		led := m.CatchingUp() || (m.LeadsIn() != 0 && !p.earlier.AwaitsPeers())
		full := m.Status().DiskFull || p.links.LacksRoomForSnapshot()
		return time.Now().Before(giveUp) || p.connecting.Load() || (led && !full)
	}
	for !wait.Closed(m.Opened()) && hopeful() {
		if !wait.SleepUnless(ctx, p.cfg.Heartbeat, m.Opened()) {
			return
		}
	}
	p.options.Started()
}

// whyNotReady says what a member that has replayed its log is waiting for.
func (p *parts) whyNotReady() string {
	status := p.member.Status()
	switch {
	case p.links.LacksRoomForSnapshot():
		return "its disk has no room for the leader's snapshot. Free some space, and it continues by itself"
	case status.Leader != 0:
		return fmt.Sprintf("it is catching up with the leader, and has applied entry %d", status.Applied)
	case !p.begin.Empty && p.member.Record().ID == 0:
		return "it is not among the members of its own data directory. If it is joining a cluster, it " +
			"needs a leader to catch up with. If the directory was made by etcdctl backup, start it once " +
			"with --force-new-cluster"
	}
	return "it needs a leader to catch up with. Start the other members, or check the network between them"
}

// beforeKeys does what has to come before the first request for a key.
func (p *parts) beforeKeys(ctx context.Context, record *housekeeping.Record) error {
	m := p.member
	// The first key of a new server has index 4, as in etcd. A member of a cluster does not wait for
	// its own writes, because it cannot know how long they take.
	if m.Alone() {
		record.Publish(ctx)
		p.gate.SettleVersion()
		return nil
	}
	if !m.Compat.Migrating() {
		p.checker.FirstCheck()
		return nil
	}
	// Beside etcd 3, a new member that is refused stays unpublished, so its next start is refused too.
	if m.Record().Name == "" && p.restrictions.Persist(ctx) && !m.IsStandby(m.MemberID()) {
		if err := p.migration.MayVote(); err != nil {
			return err
		}
	}
	if err := p.migration.MayBegin(ctx); err != nil || ctx.Err() != nil {
		return err
	}
	if m.Compat.Heard() && record.Publish(ctx) { // a migration under way needs no quorum
		p.migration.SetFlag(ctx)
	}
	p.checker.FirstCheck()
	return p.migration.Compare(ctx)
}

// watchEngine ends the process if the log stops by itself.
func (p *parts) watchEngine(ctx context.Context) {
	if !wait.For(ctx, p.member.Done()) {
		return
	}
	err := p.member.Err()
	if errors.Is(err, raft.ErrLogTooShort) { // the first roll call may be about to name a twin as the cause
		ctx, cancel := context.WithTimeout(ctx, peer.DialTimeout(p.cfg.Election))
		defer cancel()
		wait.For(ctx, p.rollCall.Checked())
	}
	if errors.Is(err, raft.ErrRemoved) && p.cfg.Repair {
		err = p.repairs.ExplainRemoval(ctx)
	}
	p.fail(cmp.Or(err, errors.New("the replication engine stopped")))
}

// diskHasReturned reports whether the member began on an empty mount point, and can start again on
// its real disk. If that disk may lack entries that the member has acknowledged, the member stays,
// and the scrub refuses its writes.
func (p *parts) diskHasReturned() bool {
	disk := p.begin.ReturnedDisk(p.member.MemberID())
	return disk != nil && (disk.OtherMember || !p.links.MayHaveFollowed(disk.Mark))
}

// watchDisks ends the member once its disk has returned. If the member has to stay beneath that disk,
// the scrub tells the operator. The scrub begins only after the member has caught up, and a hidden
// member that needs a snapshot never does, so watchDisks reports that case.
func (p *parts) watchDisks(ctx context.Context) {
	for reported := false; wait.Beat(ctx, time.Second); {
		stuck := !wait.Closed(p.member.Ready()) && p.begin.ReturnedDisk(p.member.MemberID()) != nil
		if p.diskHasReturned() {
			p.member.Suspend(datadir.ErrDisplaced) // the stop must write nothing to that disk
			p.member.Database().SetDisplaced(true)
			p.fail(fmt.Errorf("%w. What it has written stays beneath the mount point", bootstrap.ErrDisksChanged))
			return
		}
		if stuck && !reported {
			p.log.Error("this member cannot catch up", zap.Error(fmt.Errorf("its data is %w", datadir.ErrHidden)))
		}
		reported = stuck
	}
}

package member

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"pando/internal/host/datadir"
	"pando/internal/member/machine"
	"pando/internal/member/outcome"
	"pando/internal/security/access"
	"pando/internal/security/traffic"
	"pando/internal/wait"
	"pando/raft"
	"pando/store"
	"pando/store/quota"
	"pando/store/share"
)

// Do is Write for a caller whose admission, if it has one, is in ctx.
func (m *Member) Do(ctx context.Context, c store.Command) (store.Result, error) {
	result, _, err := m.Write(ctx, c, admissionOf(ctx))
	return result, err
}

// admissionOf returns the admission in a context, or an admission without a condition.
func admissionOf(ctx context.Context) *access.Admission {
	if by := access.AdmissionOf(ctx); by != nil {
		return by
	}
	return &access.Admission{}
}

// clientOf returns the client of a write.
func clientOf(ctx context.Context, by *access.Admission) *traffic.Client {
	if by.Client != nil {
		return by.Client
	}
	return traffic.ClientOf(ctx)
}

// Write proposes a command of the v2 half, and waits until it has been applied here.
func (m *Member) Write(ctx context.Context, c store.Command, by *access.Admission) (store.Result, raft.Timing, error) {
	if share.BeginsSharing(&c) {
		result, err := m.beginShare(ctx, c, by)
		return result, raft.Timing{}, err
	}
	return m.write(ctx, c, by)
}

// write is Write without the preparation of a share.
func (m *Member) write(ctx context.Context, c store.Command, by *access.Admission) (store.Result, raft.Timing, error) {
	room, refusal := m.reserve(ctx, &c, by)
	if refusal != nil {
		return store.Result{Err: refusal}, raft.Timing{}, nil
	}
	p, err := m.prepare(ctx, &c, by, room)
	if err != nil {
		return store.Result{}, raft.Timing{}, err
	}
	applied, took, err := m.propose(ctx, c.ID, p.data, by)
	return m.conclude(ctx, p, applied, took, err)
}

// reserve keeps room in the quota. Before it refuses, it catches up: another member may just have
// taken a deletion. A command that would fail in any case gets that error.
func (m *Member) reserve(ctx context.Context, c *store.Command, by *access.Admission) (quota.Reservation, *store.Error) {
	room, refusal := m.Quota.ReserveFor(c)
	if refusal == nil {
		return room, nil
	}
	current := m.CatchUp(ctx)
	plan := m.Quota.Plan()
	plan.Command(c)
	if room, refusal = m.Quota.Reserve(plan); refusal == nil {
		return room, nil
	}
	// Such an error may show a value, so the rules must still be those that authorized the request.
	if failure := m.View().Try(*c); failure != nil && current && by.At >= m.LastFence() {
		return room, failure
	}
	return room, m.Quota.Refused(refusal)
}

// errNotUTF8 refuses a v2 write after which an etcd that restarts would differ from the other members.
var errNotUTF8 = outcome.New(outcome.Invalid,
	"while etcd is a member, keys and values have to be UTF-8: its snapshots change other bytes")

// proposal is a command on its way through the log. It holds its room until conclude is called.
type proposal struct {
	data    []byte
	by      *access.Admission
	room    quota.Reservation
	release func() // frees the room for a copy in a shared directory
	began   time.Time
}

// prepare gives a command its ID, and tells the history whose it is. After an error, room is released.
func (m *Member) prepare(ctx context.Context, c *store.Command, by *access.Admission, room quota.Reservation) (proposal, error) {
	release, err := m.admit(c)
	if err != nil {
		m.Quota.Release(room)
		return proposal{}, err
	}
	c.ID = m.NextID()
	if m.Audit != nil {
		m.Audit.Expect(c.ID, clientOf(ctx, by))
	}
	return proposal{data: c.Marshal(), by: by, room: room, release: release, began: time.Now()}, nil
}

// admit checks that the cluster can store a command, and reserves room for its copy in a shared directory.
func (m *Member) admit(c *store.Command) (release func(), err error) {
	if m.Compat.Etcd3() != "" && !c.SurvivesJSON() {
		return nil, errNotUTF8
	}
	if err := m.Quota.CheckUsers(c); err != nil {
		return nil, outcome.New(outcome.Unavailable, err.Error())
	}
	if release, err = m.Database().Reserve(c); err != nil {
		return nil, outcome.New(outcome.Unavailable, err.Error())
	}
	return release, nil
}

// Propose is Do for an encoded request of the v3 half, which has the ID in it. The result is that of
// v3db.Database.Apply, and a timeout is the error of a context.
func (m *Member) Propose(ctx context.Context, id uint64, data []byte) (any, raft.Timing, error) {
	result, took, err := m.propose(ctx, id, data, admissionOf(ctx))
	return result, took, fromEngine(err)
}

// largeEntry is from how many bytes on an entry's copies can outrun the garbage collector.
const largeEntry = 32 << 10

// AwaitCollection waits while garbage endangers the process: see quota.Account.
func (m *Member) AwaitCollection(bytes int) {
	if m.Account != nil {
		m.Account.AwaitCollection(bytes)
	}
}

// AwaitTurn is quota.Account's, but gives up after the request timeout. The member needs an Account.
func (m *Member) AwaitTurn(ctx context.Context, bytes int64) (done func()) {
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	return m.Account.AwaitTurn(ctx, bytes)
}

// propose hands an entry to the log under the rules that authorized its request, and waits until it
// has been applied. If a change of the rules comes first, the request is decided and proposed again.
func (m *Member) propose(ctx context.Context, id uint64, data []byte, by *access.Admission) (any, raft.Timing, error) {
	began, hasTurn := time.Now(), false
	if len(data) >= largeEntry {
		m.AwaitCollection(len(data))
	}
	for patience := m.RequestTimeout(); patience > 0; patience = m.RequestTimeout() - time.Since(began) {
		by.Proposed = true
		var took raft.Timing
		result, err := m.AsOf(by.At).ProposeTimed(ctx, id, data, patience, &took)
		m.count(began, err)
		if !errors.Is(err, raft.ErrOvertaken) {
			return result, took, err
		}
		if by.Decide == nil {
			return nil, raft.Timing{}, access.ErrOutdated
		}
		// Only one change of the rules gets through at a time. If all tried again, writes would starve.
		if !hasTurn && machine.ChangesRules(data) {
			if err := m.awaitRuleTurn(ctx, began.Add(m.RequestTimeout())); err != nil {
				return nil, raft.Timing{}, err
			}
			hasTurn = true
			defer func() { <-m.ruleTurn }()
		}
		if err := by.Renew(m.View().RaftIndex); err != nil {
			return nil, raft.Timing{}, err
		}
	}
	return nil, raft.Timing{}, context.DeadlineExceeded
}

func (m *Member) awaitRuleTurn(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if !wait.Send(ctx, m.ruleTurn, struct{}{}) {
		return ctx.Err()
	}
	return nil
}

// count tells the metrics how a proposal has ended. A canceled one may still succeed.
func (m *Member) count(began time.Time, err error) {
	if !errors.Is(err, raft.ErrOvertaken) && !errors.Is(err, context.Canceled) {
		m.Metrics.Proposed(time.Since(began), err)
	}
}

// conclude has the steps after a proposal. It waits until a snapshot covers a provisional result, and it
// repeats a write that a pending share has refused. Otherwise it returns at once.
func (m *Member) conclude(ctx context.Context, p proposal, applied any, took raft.Timing, err error) (store.Result, raft.Timing, error) {
	p.release()
	m.Quota.Release(p.room)
	if provisional, ok := applied.(machine.Provisional); ok {
		covered, cancel := context.WithTimeout(ctx, m.RequestTimeout())
		defer cancel()
		p.began = time.Now()
		applied, err = provisional.Result, m.AwaitSnapshot(covered, provisional.Index)
	}
	if errors.Is(err, raft.ErrOvertaken) {
		err = access.ErrOutdated
	}
	if err != nil {
		return store.Result{}, raft.Timing{}, m.explain(err, p.began)
	}
	result := applied.(store.Result)
	if result.Err != share.ErrBusy {
		return result, took, nil
	}
	c, _ := store.Unmarshal(p.data) // keeping the command would cost each write an allocation
	return m.writeAfterShare(ctx, c, p.by)
}

// WriteThen is Write for a caller that does not wait: it calls then with the outcome, unless it returns an error.
// It uses by until then.
func (m *Member) WriteThen(c store.Command, by *access.Admission, then func(store.Result, raft.Timing, error)) error {
	room, refusal := m.Quota.ReserveFor(&c)
	if refusal != nil {
		command := c                                                         // the closure would move c to the heap, for every write
		m.wg.Go(func() { then(m.Write(context.Background(), command, by)) }) // one for each connection at most
		return nil
	}
	p, err := m.prepare(m.life, &c, by, room)
	if err != nil {
		return err
	}
	err = m.AsOf(by.At).ProposeThen(c.ID, p.data, m.RequestTimeout(), func(applied any, took raft.Timing, err error) {
		m.count(p.began, err)
		result, final := applied.(store.Result)
		if err != nil || (final && result.Err != share.ErrBusy) {
			then(m.conclude(context.Background(), p, applied, took, err))
			return
		}
		m.wg.Go(func() { then(m.conclude(context.Background(), p, applied, took, nil)) }) // one for each connection at most
	})
	if err != nil {
		m.count(p.began, err)
		_, _, err = m.conclude(m.life, p, nil, raft.Timing{}, err)
	}
	return err
}

// retryPause is the time between two attempts of Insist: what is refused is refused at once.
const retryPause = 100 * time.Millisecond

// Insist proposes one of the member's own commands until it succeeds. It returns false if the
// member stops, the store refuses the command, or the disk is full.
func (m *Member) Insist(c store.Command) bool {
	for {
		before := m.Status()
		r, err := m.Do(m.life, c)
		switch {
		case err == nil && r.Err != nil:
			m.Log.Error("the server's own write was refused", zap.String("path", c.Path), zap.Error(r.Err))
			return false
		case err == nil:
			return true
		case m.life.Err() != nil || wait.Closed(m.Done()) || m.Status().DiskFull:
			return false
		}
		if m.KeptLeader(before) {
			m.Log.Warn("retrying the server's own write", zap.String("path", c.Path), zap.Error(err))
		}
		if !wait.Sleep(m.life, retryPause) {
			return false
		}
	}
}

// KeptLeader reports whether one leader has led since an earlier status. Otherwise a failed write
// needs no warning: the log has the election, or the missing quorum.
func (m *Member) KeptLeader(before raft.Status) bool {
	now := m.Status()
	return now.Leader != 0 && now.Leader == before.Leader && now.Term == before.Term
}

const (
	tooMany  = "etcdserver: too many requests"
	timedOut = "etcdserver: request timed out"
)

// fromEngine returns the outcome that an error of the engine stands for, and any other as it is.
func fromEngine(err error) error {
	switch {
	case errors.Is(err, raft.ErrStopped):
		return outcome.ErrStopped
	case errors.Is(err, raft.ErrTooManyRequests):
		return outcome.New(outcome.Busy, tooMany)
	case errors.Is(err, raft.ErrTooLarge):
		return outcome.New(outcome.TooLarge, "etcdserver: request is too large")
	case errors.Is(err, datadir.ErrNotInPlace), errors.Is(err, datadir.ErrDisplaced):
		return &outcome.Error{Kind: outcome.DiskFull, Message: datadir.ErrNotInPlace.Error() + ": see its log", Cause: err}
	case errors.Is(err, raft.ErrDiskFull):
		const message = "etcdserver: no space left on the disk of the log: writes are refused, reads go on"
		return &outcome.Error{Kind: outcome.DiskFull, Message: message, Cause: err}
	}
	return err
}

// explain is fromEngine, and gives a timeout its likely cause (docs/dev/spec/keys.md, sections 13 and 17).
func (m *Member) explain(err error, began time.Time) error {
	if !errors.Is(err, context.DeadlineExceeded) {
		return fromEngine(err)
	}
	timeout := outcome.New(outcome.InDoubt, timedOut)
	switch st := m.Status(); {
	case st.Leader == 0 || st.LeaderSince.After(began.Add(-m.Config.Election)):
		timeout.Message += ", possibly due to previous leader failure"
		// Only a self-managed cluster says more: programs made for etcd may compare the text.
		if why := m.noQuorum.Load(); why != nil && *why != "" && st.Leader == 0 && m.Config.SelfManaged() {
			timeout.Hint = "; no quorum: " + *why
		}
	case st.OutOfTouch:
		timeout.Message += ", possibly due to connection lost"
	}
	return timeout
}

// WhyNoWrite is the error of a write that has given up before it could be proposed.
func (m *Member) WhyNoWrite(began time.Time) error {
	if m.Status().DiskFull {
		return fromEngine(raft.ErrDiskFull)
	}
	return m.explain(context.DeadlineExceeded, began)
}

// SetNoQuorum says who is missing from a quorum, or "". Requests that time out are told.
func (m *Member) SetNoQuorum(why string) { m.noQuorum.Store(&why) }

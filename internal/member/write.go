package member

import (
	"context"
	"errors"
	"time"

	"go.uber.org/zap"

	"pando/internal/datadir"
	"pando/internal/guard/access"
	"pando/internal/history/traffic"
	"pando/internal/member/machine"
	"pando/internal/member/outcome"
	"pando/internal/quota"
	"pando/internal/wait"
	"pando/raft"
	"pando/share"
	"pando/store"
)

// Do proposes a command of the v2 half, and waits until it has been applied here.
func (m *Member) Do(ctx context.Context, c store.Command) (store.Result, error) {
	if share.BeginsSharing(&c) {
		return m.beginShare(ctx, c)
	}
	result, err := m.doOnce(ctx, c)
	if err != nil {
		return result, err
	}
	return m.repeatIfBusy(ctx, c, result)
}

// doOnce is Do with exactly one entry.
func (m *Member) doOnce(ctx context.Context, c store.Command) (store.Result, error) {
	room, refusal := m.reserve(ctx, &c)
	if refusal != nil {
		return store.Result{Err: refusal}, nil
	}
	defer m.Quota.Release(room)
	release, err := m.prepare(ctx, &c)
	if err != nil {
		return store.Result{}, err
	}
	defer release()
	began := time.Now()
	r, took, err := m.propose(ctx, c.AsOf, c.ID, c.Marshal())
	if err != nil {
		return store.Result{}, m.explain(err, began)
	}
	if asked, ok := ctx.Value(outcome.TimingKey{}).(*outcome.Timing); ok {
		*asked = took
	}
	return m.confirm(ctx, r)
}

// reserve keeps room in the quota. Before it refuses, it catches up: another member may just have
// taken a deletion. A command that would fail in any case gets that error.
func (m *Member) reserve(ctx context.Context, c *store.Command) (quota.Reservation, *store.Error) {
	room, refusal := m.Quota.ReserveFor(c)
	if refusal == nil {
		return room, nil
	}
	current := m.CatchUp(ctx)
	if room, refusal = m.Quota.ReserveFor(c); refusal == nil {
		return room, nil
	}
	// Such an error may show a value, so the rules must still be those that authorized the request.
	if failure := m.View().Try(*c); failure != nil && current && c.AsOf >= m.LastFence() {
		return room, failure
	}
	return room, m.Quota.Refused(refusal)
}

// errNotUTF8 refuses a v2 write after which an etcd that restarts would differ from the other members.
var errNotUTF8 = outcome.New(outcome.Invalid,
	"while etcd is a member, keys and values have to be UTF-8: its snapshots change other bytes")

// prepare gives a command its ID, and tells the history whose it is. It reserves room for a copy in
// a shared directory, which the caller releases when the proposal has ended.
func (m *Member) prepare(ctx context.Context, c *store.Command) (release func(), err error) {
	if m.Compat.Etcd3() != "" && !c.SurvivesJSON() {
		return nil, errNotUTF8
	}
	if err := m.Quota.CheckUsers(c); err != nil {
		return nil, outcome.New(outcome.Unavailable, err.Error())
	}
	if release, err = m.Database().Reserve(c); err != nil {
		return nil, outcome.New(outcome.Unavailable, err.Error())
	}
	c.ID = m.NextID()
	if m.Audit != nil {
		client, _ := c.Caller.(*traffic.Client)
		if client == nil {
			client = traffic.ClientOf(ctx)
		}
		m.Audit.Expect(c.ID, client)
	}
	return release, nil
}

// Propose is Do for an encoded request of the v3 half, which has the ID in it. The result is that of
// v3db.Database.Apply, and a timeout is the error of a context.
func (m *Member) Propose(ctx context.Context, id uint64, data []byte) (any, outcome.Timing, error) {
	result, took, err := m.propose(ctx, 0, id, data)
	return result, took, fromEngine(err)
}

// propose hands an entry to the log under the rules that authorized its request, and waits until it
// has been applied. If a change of the rules comes first, the request is decided and proposed again.
// asOf counts for a request without an access.Admission, which gets access.ErrOutdated then.
func (m *Member) propose(ctx context.Context, asOf, id uint64, data []byte) (any, outcome.Timing, error) {
	admission, began, hasTurn := access.AdmissionOf(ctx), time.Now(), false
	for patience := m.RequestTimeout(); patience > 0; patience = m.RequestTimeout() - time.Since(began) {
		if admission != nil {
			asOf, admission.Proposed = admission.At, true
		}
		var took raft.Timing
		result, err := m.AsOf(asOf).ProposeTimed(ctx, id, data, patience, &took)
		if !errors.Is(err, raft.ErrOvertaken) {
			if !errors.Is(err, context.Canceled) { // else the client has left, and the entry may succeed
				m.Metrics.Proposed(time.Since(began), err)
			}
			return result, outcome.Timing(took), err
		}
		if admission == nil {
			return nil, outcome.Timing{}, access.ErrOutdated
		}
		// Only one change of the rules gets through at a time. If all tried again, writes would starve.
		if !hasTurn && machine.ChangesRules(data) {
			if err := m.awaitRuleTurn(ctx, began.Add(m.RequestTimeout())); err != nil {
				return nil, outcome.Timing{}, err
			}
			hasTurn = true
			defer func() { <-m.ruleTurn }()
		}
		if err := admission.Renew(m.View().RaftIndex); err != nil {
			return nil, outcome.Timing{}, err
		}
	}
	return nil, outcome.Timing{}, context.DeadlineExceeded
}

func (m *Member) awaitRuleTurn(ctx context.Context, deadline time.Time) error {
	ctx, cancel := context.WithDeadline(ctx, deadline)
	defer cancel()
	if !wait.Send(ctx, m.ruleTurn, struct{}{}) {
		return ctx.Err()
	}
	return nil
}

// confirm returns the result of an applied command. A provisional one waits until a snapshot covers it.
func (m *Member) confirm(ctx context.Context, applied any) (store.Result, error) {
	p, provisional := applied.(machine.Provisional)
	if !provisional {
		return applied.(store.Result), nil
	}
	ctx, cancel := context.WithTimeout(ctx, m.RequestTimeout())
	defer cancel()
	began := time.Now()
	if err := m.AwaitSnapshot(ctx, p.Index); err != nil {
		return store.Result{}, m.explain(err, began)
	}
	return p.Result, nil
}

// DoThen is Do for a caller that does not wait: it calls then with the outcome, unless it returns an error.
func (m *Member) DoThen(c store.Command, then func(store.Result, outcome.Timing, error)) error {
	room, refusal := m.Quota.ReserveFor(&c)
	if refusal != nil {
		m.doAside(c, then)
		return nil
	}
	release, err := m.prepare(m.life, &c)
	if err != nil {
		m.Quota.Release(room)
		return err
	}
	began := time.Now()
	data, asOf, caller := c.Marshal(), c.AsOf, c.Caller
	err = m.AsOf(asOf).ProposeThen(c.ID, data, m.RequestTimeout(), func(r any, t raft.Timing, err error) {
		release()
		m.Quota.Release(room)
		if errors.Is(err, raft.ErrOvertaken) {
			then(store.Result{}, outcome.Timing{}, access.ErrOutdated)
			return
		}
		m.Metrics.Proposed(time.Since(began), err)
		if err != nil {
			then(store.Result{}, outcome.Timing{}, m.explain(err, began))
			return
		}
		if result, final := r.(store.Result); final && result.Err != share.ErrBusy {
			then(result, outcome.Timing(t), nil)
			return
		}
		m.wg.Go(func() { // one for each waiting connection at most
			again, _ := store.Unmarshal(data) // keeping c would cost each write an allocation
			again.AsOf, again.Caller = asOf, caller
			result, err := m.confirm(context.Background(), r)
			if err == nil {
				result, err = m.repeatIfBusy(context.Background(), again, result)
			}
			then(result, outcome.Timing(t), err)
		})
	})
	if err != nil {
		release()
		m.Quota.Release(room)
		m.Metrics.Proposed(time.Since(began), err)
		return m.explain(err, began)
	}
	return nil
}

// doAside is DoThen for a command that may have to wait. Each connection has one at most.
func (m *Member) doAside(c store.Command, then func(store.Result, outcome.Timing, error)) {
	m.wg.Go(func() {
		result, err := m.Do(context.Background(), c)
		then(result, outcome.Timing{}, err)
	})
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

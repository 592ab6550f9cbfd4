package server

import (
	"context"
	"net/http"
	"time"

	"go.uber.org/zap"

	"pando/httpapi"
	"pando/internal/cluster/consistency"
)

// newChecker returns what compares this member's data with the others'.
func (s *server) newChecker() *consistency.Checker {
	return consistency.New(consistency.Options{
		AtStart: s.cfg.Compare.AtStart, Every: s.cfg.Compare.Every, Election: s.cfg.Election,
		DataDir: s.cfg.DataDir, Forget: s.cfg.ForceNewCluster, Logger: s.log,
	})
}

// WaitReady waits until keys may be served. A quarantined member refuses.
func (s *server) WaitReady(ctx context.Context) error {
	if err := s.awaitOpen(ctx); err != nil {
		return err
	}
	if err := s.equal.Refusal(); err != nil {
		return &httpapi.Failure{Status: http.StatusServiceUnavailable, Cause: err.Error()}
	}
	return nil
}

// compared is a server as package consistency sees it (consistency.Member).
type compared struct{ *server }

// Learners implements consistency.Member.
func (c compared) Learners() []uint64 { return c.node.Learners() }

// Ask implements consistency.Member.
func (c compared) Ask(ctx context.Context, member uint64, question []byte) (int, []byte, error) {
	if !c.cfg.SelfManaged() {
		return c.transport.Ask(ctx, member, consistency.Path, question)
	}
	// Each start has every member ask every other. With many that start together, a TLS handshake
	// for each question would take longer than all the rest. So connections are kept, and a question
	// that nobody waits for any more is not cancelled, which would close its connection.
	var status int
	var answer []byte
	ended := make(chan error, 1)
	c.wg.Go(func() {
		own, cancel := context.WithTimeout(c.life, c.requestTimeout())
		defer cancel()
		var err error
		status, answer, err = c.transport.AskAround(own, member, consistency.Path, question)
		ended <- err
	})
	select {
	case err := <-ended:
		return status, answer, err
	case <-ctx.Done():
		return 0, nil, ctx.Err()
	}
}

// Quarantine ends the v2 watches, and gives the leadership away if this member has it. The engine
// keeps the member from becoming the leader again.
func (c compared) Quarantine(ctx context.Context) {
	c.store.StopWatches()
	defer c.store.Hub().Resume()
	for ctx.Err() == nil {
		var again <-chan time.Time
		leader, changed := c.v3.leader.now()
		if leader == c.MemberID() {
			c.resign(ctx)
			again = time.After(c.cfg.Heartbeat)
		}
		select {
		case <-changed:
		case <-again:
		case <-ctx.Done():
		}
	}
}

// resign offers the leadership to a voter that is not quarantined.
func (c compared) resign(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, c.cfg.Election)
	defer cancel()
	if err := c.node.HandOver(ctx); err != nil {
		c.log.Debug("the leadership was not handed over, will retry", zap.Error(err))
	}
}

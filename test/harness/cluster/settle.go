package cluster

import (
	"errors"
	"fmt"
	"net/http"
	"slices"
	"time"

	"pando/test/harness/server"
)

// KeepWriting is server.Repeat for a writer, which Settle stops.
func (c *Cluster) KeepWriting(pause time.Duration, write func(n int)) {
	c.writers = append(c.writers, server.Repeat(c.t, pause, write))
}

// Settle stops the writers of KeepWriting and of Observe. It then waits until the members (all that
// run, if none is named) have one leader and no pending proposal, and have applied every committed
// entry. It returns the leader. It reads the metrics of etcd 3, and so needs no API and no password.
func (c *Cluster) Settle(members ...*Member) (leader *Member) {
	c.t.Helper()
	for _, stop := range c.writers {
		stop()
	}
	if c.clients != nil {
		if err := c.clients.Rest(); err != nil {
			c.t.Error(err)
		}
	}
	if len(members) == 0 {
		members = c.running()
	}
	c.Await("a settled cluster", Patience, func() (err error) {
		leader, err = settled(members)
		return err
	})
	return leader
}

// settled returns the leader of members that are at rest.
func settled(members []*Member) (*Member, error) {
	var leaders []*Member
	var applied []float64
	for _, m := range members {
		p, err := m.progress()
		if err != nil {
			return nil, fmt.Errorf("%v: %w", m, err)
		}
		if !p.hasLeader || p.pending > 0 || p.applied < p.committed {
			return nil, fmt.Errorf("%v is at %+v", m, p)
		}
		if p.leads {
			leaders = append(leaders, m)
		}
		applied = append(applied, p.applied)
	}
	if len(leaders) != 1 || slices.Min(applied) != slices.Max(applied) {
		return nil, fmt.Errorf("the leaders are %v, and the applied indexes %v", leaders, applied)
	}
	return leaders[0], nil
}

// progress is what a member's metrics say about raft.
type progress struct {
	hasLeader, leads            bool
	pending, committed, applied float64
}

func (m *Member) progress() (progress, error) {
	r, err := m.Request(short, http.MethodGet, "/metrics", "")
	if err != nil {
		return progress{}, err
	}
	page := string(r.Body)
	metric := func(name string) float64 {
		value, missing := server.ParseMetric(page, "etcd_server_"+name)
		err = errors.Join(err, missing)
		return value
	}
	p := progress{
		hasLeader: metric("has_leader") == 1,
		leads:     metric("is_leader") == 1,
		pending:   metric("proposals_pending"),
		committed: metric("proposals_committed_total"),
		applied:   metric("proposals_applied_total"),
	}
	return p, err
}

package etcd3

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pando/internal/v3db"
	"pando/internal/wait"
	"pando/store"
)

// V3Use is how a cluster uses the v3 API. etcd 3.2 and 3.3 apply some v3 entries differently from
// Pando, and have no route for comparing the keys. So they move live only if v3 is not in use.
type V3Use struct{ Keys, Leases, Auth bool }

// Refusal says why a live move from etcd 3.2 or 3.3 cannot begin. It is nil if the move can begin.
func (u V3Use) Refusal() error {
	var use string
	switch {
	case u.Auth:
		use = "v3 authentication is on"
	case u.Keys:
		use = "this cluster has v3 keys"
	case u.Leases:
		use = "this cluster has leases"
	default:
		return nil
	}
	return fmt.Errorf("etcd 3.2 and 3.3 move live only if the v3 API is not in use, but %s: "+
		"stop all members, and start Pando on each", use)
}

var errStoppedMove = errors.New("a member runs etcd, but another member has begun a stopped move, " +
	"which admits no etcd 3.2 or 3.3: stop etcd on all members, and start Pando on each")

// whyNotLive is V3Use.Refusal for a running member.
func whyNotLive(m Member) error {
	db := m.Database()
	return V3Use{Keys: db.HasKeys(), Leases: db.Usage().Leases > 0, Auth: db.Users().Enabled()}.Refusal()
}

// storedUse returns the V3Use of a database that no server has open. A file that cannot be read is
// left to the takeover, which says why.
func storedUse(database string) V3Use {
	keys := false
	found, _ := v3db.Survey(database, func(string, int) { keys = true })
	return V3Use{Keys: keys, Leases: found.Leases > 0, Auth: found.AuthEnabled}
}

// MayBegin writes the flag if this member has heard an etcd 3.2 or 3.3, or says why no live move may
// begin. It comes before the member publishes its record, because a record without the flag makes the
// move a stopped move. Like that write, it waits for a quorum. The member catches up before each
// attempt, because it may have approved the etcd by old data, or without any data.
func (g *Migration) MayBegin(ctx context.Context) error {
	undecided := func() bool { return g.cluster.BesideOldEtcd() && !g.m.View().MarkedBesideEtcd3() }
	for undecided() && ctx.Err() == nil {
		if g.m.ReadBarrier(ctx) != nil {
			wait.Sleep(ctx, retryPause)
			continue
		}
		if !undecided() || !g.cluster.Heard() {
			return nil
		}
		if !g.m.View().BesideEtcd3() {
			return errStoppedMove
		}
		if err := whyNotLive(g.m); err != nil {
			return fmt.Errorf("%w. Until then, start etcd in this member's place", err)
		}
		if _, err := g.m.Do(ctx, store.MarkBesideEtcd3()); err != nil {
			wait.Sleep(ctx, retryPause)
			continue
		}
		g.announce("refuses v3 writes")
	}
	return nil
}

const retryPause = 100 * time.Millisecond

package etcd3

import (
	"context"
	"errors"
	"fmt"
	"time"

	"pando/internal/compat"
	"pando/internal/v3db"
	"pando/internal/wait"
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

var errStoppedMove = errors.New("a stopped move is under way, and etcd 3.2 and 3.3 may misread " +
	"the v3 writes of its Pando members: start Pando on every member")

var errUnknownUse = errors.New("without a quorum of Pando members, this member cannot tell whether the v3 API " +
	"is in use: start Pando on more members, or start etcd in this member's place")

// whyNotLive is V3Use.Refusal for a running member whose cluster has no flag. If Pando has served in
// that cluster, deleted keys count too, because etcd would replay Pando's writes.
func whyNotLive(m Member) error {
	db := m.Database()
	err := V3Use{Keys: db.HasKeys(), Leases: db.Usage().Leases > 0, Auth: db.Users().Enabled()}.Refusal()
	if err == nil && db.IsUsed() && compat.Published(m.View()).HasPando() {
		return errStoppedMove
	}
	return err
}

// whyNotLate is whyNotLive for an etcd that connects to this running member. During a stopped move,
// the other voters may have committed v3 writes without this member and that etcd. If they are
// enough for a quorum, this member catches up before it decides.
func (e *Etcd3) whyNotLate(ctx context.Context) error {
	m := e.o.Member
	voters := len(m.Voters())
	mayLag := compat.IsPando(m.Record()) && voters-2 > voters/2
	if mayLag && m.ReadBarrier(ctx) != nil {
		return errUnknownUse
	}
	if e.Migrating() {
		return nil // another member has admitted the etcd
	}
	return whyNotLive(m)
}

// storedUse returns the V3Use of a database that no server has open. A file that cannot be read is
// left to the takeover, which says why.
func storedUse(database string) V3Use {
	keys := false
	found, _ := v3db.Survey(database, func(string, int) { keys = true })
	return V3Use{Keys: keys, Leases: found.Leases > 0, Auth: found.AuthEnabled}
}

// MayBegin says why this member must not begin a move from an etcd 3.2 or 3.3 that it has heard. It
// comes before the member publishes its record, and waits for a quorum as that write would. The member
// has to catch up first, because it may have approved the etcd by old data, or without any data.
func (g *Migration) MayBegin(ctx context.Context) error {
	undecided := func() bool { return g.cluster.BesideOldEtcd() && !g.m.View().MarkedBesideEtcd3() }
	for undecided() && g.m.ReadBarrier(ctx) != nil {
		if !wait.Sleep(ctx, 100*time.Millisecond) {
			return nil
		}
	}
	if !undecided() || !g.cluster.Heard() {
		return nil
	}
	if err := whyNotLive(g.m); err != nil {
		return fmt.Errorf("%w. Until then, start etcd in this member's place", err)
	}
	return nil
}

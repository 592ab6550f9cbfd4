package etcd3

import (
	"context"
	"fmt"

	"pando/internal/v3db"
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

// useOf returns the V3Use of a running member's database.
func useOf(db *v3db.Database) V3Use {
	return V3Use{Keys: db.HasKeys(), Leases: db.Usage().Leases > 0, Auth: db.Users().Enabled()}
}

// storedUse returns the V3Use of a database that no server has open. A file that cannot be read is
// left to the takeover, which says why.
func storedUse(database string) V3Use {
	keys := false
	found, _ := v3db.Survey(database, func(string, int) { keys = true })
	return V3Use{Keys: keys, Leases: found.Leases > 0, Auth: found.AuthEnabled}
}

// MayBegin says why this member must not write the flag beside etcd 3.2 or 3.3. It catches up first,
// because the survey saw no data of a new member, and old data of a member that was down.
func (g *Migration) MayBegin(ctx context.Context) error {
	if !g.cluster.BesideOldEtcd() || g.m.View().MarkedBesideEtcd3() {
		return nil
	}
	err := g.m.ReadBarrier(ctx)
	if err != nil || g.m.View().MarkedBesideEtcd3() { // without a quorum, the survey's finding stands
		return nil
	}
	if err := useOf(g.m.Database()).Refusal(); err != nil {
		return fmt.Errorf("%w. Until then, start etcd in this member's place", err)
	}
	return nil
}

package housekeeping

import (
	"context"
	"time"

	"pando/internal/member"
	"pando/internal/v3db"
	"pando/internal/wait"
)

// DateLogins tells the v3 database when the member was last up to date, until ctx ends. A login that
// is applied late then gets only the rest of its lifetime.
func DateLogins(ctx context.Context, m *member.Member) {
	db := m.Database()
	db.CurrentAt(time.Now())
	for {
		began, led := time.Now(), m.Leader() != 0
		// The question is not worth its cost without passwords, nor beside etcd, where it is an entry.
		// There a member passes for up to date once it has had a leader for a while.
		asks := db.Users().Enabled() && m.Level() > 0
		if asks && m.ReadIndex(ctx) == nil {
			db.CurrentAt(began)
		}
		if !wait.Beat(ctx, v3db.CurrentEvery) {
			return
		}
		if !asks && led && m.Leader() != 0 {
			db.CurrentAt(began)
		}
	}
}

package server

import (
	"context"
	"time"

	"pando/internal/wait"
)

// recheckWatches has every watch check its rights after a change of the rules, at most once a second.
// A watch checks them before each event anyway. But on a quiet key, a removed user's watches would
// keep their places in --max-watchers.
func (p *parts) recheckWatches(ctx context.Context) {
	for checked := p.guard.Index(); wait.Beat(ctx, time.Second); {
		if !p.guard.Outdated(checked) {
			continue
		}
		checked = p.guard.Index()
		p.member.Store.Hub().WakeAll()
		if p.v3 != nil {
			p.v3.RecheckWatches()
		}
	}
}

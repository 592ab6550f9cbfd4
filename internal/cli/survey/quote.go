package survey

import (
	"context"
	"strings"
	"sync"

	"pando/client"
	"pando/internal/cluster/status/overview"
	"pando/internal/monitoring/warnings"
)

// quoteSpan is long, because a lasting problem may have been logged only when it began.
const quoteSpan = "8760h"

// QuoteWarnings adds to the problems of a judged cluster the latest warnings that explain them. It asks
// the members only if some problem refers to a warning.
func QuoteWarnings(ctx context.Context, cfg client.Config, cluster *overview.Cluster) {
	entries := sync.OnceValue(func() []warnings.Entry { return Warnings(ctx, cfg, cluster, quoteSpan).Recent })
	cluster.Quote(func(member, clue string) string {
		var latest warnings.Entry
		for _, e := range entries() {
			if e.Member == member && strings.Contains(e.Message, clue) && e.Last.After(latest.Last) {
				latest = e
			}
		}
		return strings.TrimSpace(latest.Message + "  " + latest.Details)
	})
}

package offsite

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"pando/internal/host"
	"pando/internal/network/peer"
)

// survey is what the newest part of a bucket says about its cluster.
type survey struct {
	*catalog
	newest *chain   // among those that count
	about  *about   // the newest one of that timeline that can be read
	recent []*chain // from the highest chain to the chain of that about
}

func readable(c *chain) bool { return c.counts && c.about != nil }

func (b *Bucket) survey(ctx context.Context) (*survey, error) {
	cat := b.look(ctx)
	newest := cat.find(ctx, cat.all, counts)
	if newest == nil {
		return nil, cmp.Or(cat.failure, errNoBackup)
	}
	conflict := cat.checkOneWriter(ctx, cat.all)
	read := cat.find(ctx, timeline(cat.all, newest.mark), readable)
	if err := cmp.Or(cat.failure, conflict); err != nil {
		return nil, err
	}
	if read == nil || errors.Is(newest.flaw, errLaterFormat) {
		return nil, newest.flaw
	}
	return &survey{cat, newest, read.about, cat.all[:slices.Index(cat.all, read)+1]}, nil
}

func (v *survey) peerURLs() (urls []string) {
	for _, c := range v.recent {
		for _, m := range c.end.Members {
			urls = append(urls, m.PeerURLs...)
		}
	}
	slices.Sort(urls)
	return slices.Compact(urls)
}

// first returns the oldest readable chain of the newest timeline. The survey has read one already.
func (v *survey) first(ctx context.Context) *chain {
	chains := timeline(v.all, v.newest.mark)
	slices.Reverse(chains)
	return v.find(ctx, chains, readable)
}

// watchTime is how long the bucket has to stay unchanged before its cluster counts as lost: three
// rounds. If rounds are long, the start relies on its clock for all but the last minute.
func (v *survey) watchTime() time.Duration {
	rounds := 3 * v.about.Every
	for _, c := range v.recent {
		if host.Now().Sub(c.end.Until.time()) < rounds {
			return rounds
		}
	}
	return min(rounds, time.Minute)
}

// admissionTime is how long a restored cluster takes new machines without a token. Its members may
// run with --restore for months, and machines for a drill must not join them then.
const admissionTime = 24 * time.Hour

// justRestored reports whether the replies are from the cluster of the newest timeline, and that
// cluster runs with --restore and began within admissionTime.
func (v *survey) justRestored(replies []peer.Reply) bool {
	chains := timeline(v.all, v.newest.mark)
	oldest := chains[len(chains)-1]
	// If numbers are missing before the oldest chain, the timeline began with chains that are gone.
	isFirst := oldest.number <= nextNumber(v.all[slices.Index(v.all, oldest)+1:])
	isYoung := v.newest.end.Until.time().Sub(oldest.begun) < admissionTime
	isOther := func(r peer.Reply) bool { return r.Mark != v.newest.mark }
	return v.about.Restore != "" && isFirst && isYoung && !slices.ContainsFunc(replies, isOther)
}

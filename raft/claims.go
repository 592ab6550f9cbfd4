package raft

import "slices"

// Conditional proposals that also depend on one subject, such as a lease.
//
// An entry may claim subjects, and a conditional proposal may yield to the claims of one subject: see
// Config.Claims. If that subject was claimed after the proposal's index, the leader appends a fence
// in front of the proposal. From there on the rules of fences.go apply, so the proposer needs to know
// nothing of claims, and a claim costs other proposals nothing unless there is such a race.

// maxClaims bounds the subjects that a leader remembers, apart from those of one batch (a count).
const maxClaims = 1 << 14

// claims knows where this leader has appended claims.
type claims struct {
	*view
	fences *fences

	ofTerm uint64
	since  uint64            // any subject may have been claimed up to this index
	last   map[uint64]uint64 // by subject: an index at or after its last claim
}

// screen returns a batch with a fence in front of the first proposal that has to yield, and the
// subjects that the batch claims. It does not change ps.
func (c *claims) screen(ps []*proposal) (screened []*proposal, claimed []uint64) {
	if c.cfg.Claims == nil {
		return ps, nil
	}
	if c.ofTerm != c.term || len(c.last) > maxClaims {
		c.ofTerm, c.since, c.last = c.term, c.appended, map[uint64]uint64{}
	}
	screened = ps
	for i, p := range ps {
		subjects, yieldsTo := c.cfg.Claims(p.data)
		if len(screened) == len(ps) && c.needsFence(p, yieldsTo, claimed) {
			c.fired("claim")
			screened = slices.Concat(ps[:i], []*proposal{{data: c.cfg.Fence}}, ps[i:])
		}
		claimed = append(claimed, subjects...)
	}
	return screened, claimed
}

// needsFence reports whether a proposal would pass a claim of the subject that it yields to.
func (c *claims) needsFence(p *proposal, subject uint64, claimedInBatch []uint64) bool {
	if subject == 0 || p.asOf == 0 {
		return false
	}
	if p.asOf < c.fences.lastOwn() {
		return false // that fence ends the proposal
	}
	return p.asOf < max(c.since, c.last[subject]) || slices.Contains(claimedInBatch, subject)
}

// note records the claims of a batch that has just been appended.
func (c *claims) note(claimed []uint64) {
	for _, subject := range claimed {
		c.last[subject] = c.appended
	}
}

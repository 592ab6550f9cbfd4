package consistency

import (
	"context"
	"errors"
	"maps"
	"slices"

	"pando/internal/member/verdict"
	"pando/store"
)

// A member whose v3 database has proved damaged needs no majority to know that it is wrong. It never
// serves v3 keys. It is quarantined as a whole if other members can serve in its place.

// DamageChanged is called after Options.Damage has changed, once the log has been replayed. It
// returns when that is in effect.
func (c *Checker) DamageChanged() {
	c.update(func() {
		c.abandon()
		c.progress.damageChanged = true
	})
	c.await(c.life, func(p progress) bool { return !p.damageChanged })
	c.Request() // so that the others learn of it
}

// replaceable reports whether this member is damaged, and is neither the only voter nor may have
// the only copy of some keys.
func (c *Checker) replaceable() bool {
	otherVoter := func(m store.Member) bool {
		return m.ID != c.member.MemberID() && m.Started() && !slices.Contains(c.member.Learners(), m.ID)
	}
	return c.options.Damage() != nil && c.Verdict().Own() != verdict.Keeper &&
		slices.ContainsFunc(c.member.View().Members(), otherVoter)
}

// withDamage returns v with the finding Damaged about this member if that holds, and else without
// it. Before the log is replayed the members are not known, so a finding can only end.
func (c *Checker) withDamage(v verdict.Verdict) *verdict.Verdict {
	findings := map[uint64]verdict.Finding{}
	maps.Copy(findings, v.Findings)
	v.Member = c.member.MemberID()
	switch {
	case c.started.Load() && c.replaceable():
		findings[v.Member] = damageFinding
	case v.Own() == verdict.Damaged && c.options.Damage() == nil:
		delete(findings, v.Member)
	}
	if v.Findings = findings; len(findings) == 0 {
		v.Findings = nil
	}
	return &v
}

var damageFinding = verdict.Finding{Kind: verdict.Damaged, Parts: "v3 database"}

// gateV3 makes the context of V3 follow the damage, and the end of a quarantine.
func (c *Checker) gateV3() {
	if c.options.Damage() != nil {
		c.stopV3(errDamagedV3)
	} else if c.V3().Serving().Err() != nil {
		c.beginV3()
	}
}

var errDamagedV3 = errors.New("etcdserver: corrupt cluster: this member's v3 database is damaged; its log says what to do")

func (c *Checker) beginV3() {
	serving, stop := context.WithCancelCause(c.Serving())
	c.stopV3 = stop
	c.servingV3.Store(&serving)
}

// V3 is the Checker as the v3 API sees it: damage counts also without a quarantine.
type V3 struct{ *Checker }

// V3 returns that view.
func (c *Checker) V3() V3 { return V3{c} }

// Serving returns a context that ends when this member is quarantined or its database is damaged.
func (v V3) Serving() context.Context { return *v.servingV3.Load() }

// Differing lists the members with a finding, and this one if its database is damaged.
func (v V3) Differing() []uint64 {
	all := v.Checker.Differing()
	if self := v.member.MemberID(); v.options.Damage() != nil && !slices.Contains(all, self) {
		all = append(all, self)
	}
	return all
}

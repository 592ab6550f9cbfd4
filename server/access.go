package server

import (
	"pando/internal/security/policy"
	"pando/store"
)

// buildPolicy builds the view of both APIs' users and roles. It comes after buildV3.
func (p *parts) buildPolicy() {
	o := policy.Options{Member: p.member, Guard: p.guard, V2: p.auth, RecordsV3: p.member.Database().Users(), OffersV3: p.gate.Serves}
	if p.v3 != nil {
		o.ChangesV3 = p.v3.OwnUsers()
	}
	if p.begin.Identity != nil {
		o.Holders = p.holders
	}
	p.policy = policy.New(o)
}

// holders returns the users whose certificates have not ended.
func (p *parts) holders(v *store.View) (names []string) {
	for _, h := range p.enrollment.Holders(v) {
		if !h.Ended {
			names = append(names, h.Name)
		}
	}
	return names
}

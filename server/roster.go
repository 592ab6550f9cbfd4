package server

// roster is the raft.Roster of a member. It gathers what the parts know about the members.
type roster struct{ *parts }

func (r roster) Name(id uint64) string { return r.links.Name(id) }

func (r roster) Barred(id uint64) bool { return r.checker.Quarantined(id) }

func (r roster) Quarantined() bool { return r.checker.Refusal() != nil }

func (r roster) Standby(id uint64) bool { return r.member.Machine.Standby(id) }

func (r roster) Site(id uint64) string {
	record, _ := r.member.View().Member(id)
	return record.Site
}

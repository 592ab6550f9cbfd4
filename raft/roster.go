package raft

// Roster answers a node's questions about the members of its cluster. Any goroutine may call its
// methods, and they must not wait.
type Roster interface {
	// Name returns what the log calls a member.
	Name(member uint64) string
	// Barred reports whether a member must not lead (see election.go).
	Barred(member uint64) bool
	// Quarantined reports whether this member is barred only because its state is not trusted. The
	// member then leads if no other member can, and hands over.
	Quarantined() bool
	// Standby reports whether a learner waits for Conditional.Promote, as of what was published.
	Standby(learner uint64) bool
	// Site returns the site that a member has published, or "". Only the choice of voters uses it.
	Site(member uint64) string
}

// noRoster is the Roster of a Config that has none.
type noRoster struct{}

func (noRoster) Name(member uint64) string { return FormatID(member) }
func (noRoster) Barred(uint64) bool        { return false }
func (noRoster) Quarantined() bool         { return false }
func (noRoster) Standby(uint64) bool       { return false }
func (noRoster) Site(uint64) string        { return "" }

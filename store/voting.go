package store

import (
	"strconv"
	"time"

	"pando/tree"
)

// The records below /0 that say who votes in a self-managed cluster.
const (
	votersName       = "voters"
	replaceAfterName = "replace_after"
)

// Voting is what those records say. A field is 0 if it has no record.
type Voting struct {
	Voters       int
	ReplaceAfter time.Duration
}

// Voting returns the stored settings.
func (v *View) Voting() Voting { return v.cluster.voting }

// SetVoting returns the commands that store the fields of want which are set and differ.
func (v *View) SetVoting(want Voting) (commands []Command) {
	put := func(name, value string) {
		commands = append(commands, Command{Method: MethodPut, Path: clusterPrefix + "/" + name, Val: value})
	}
	if want.Voters > 0 && want.Voters != v.Voting().Voters {
		put(votersName, strconv.Itoa(want.Voters))
	}
	if want.ReplaceAfter > 0 && want.ReplaceAfter != v.Voting().ReplaceAfter {
		put(replaceAfterName, want.ReplaceAfter.String())
	}
	return commands
}

// readVoting takes a record that cannot be understood for a missing one.
func readVoting(records *tree.Node) (v Voting) {
	if n := records.Child(votersName); n != nil {
		if voters, err := strconv.Atoi(n.Value()); err == nil && voters > 0 {
			v.Voters = voters
		}
	}
	if n := records.Child(replaceAfterName); n != nil {
		if d, err := time.ParseDuration(n.Value()); err == nil && d > 0 {
			v.ReplaceAfter = d
		}
	}
	return v
}

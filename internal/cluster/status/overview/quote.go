package overview

import (
	"fmt"
	"strings"
)

// lookFor ends a problem's help until Quote has found the line. Anybody may read an overview, so the
// server cannot include the line.
func lookFor(clue string) string {
	return fmt.Sprintf(" The member's warning with %q has the details.", clue)
}

func (t trouble) problem() Problem {
	p := Problem{Text: t.text, Help: t.help, Page: t.page, member: t.member, clue: t.clue}
	if t.clue != "" {
		p.Help += lookFor(t.clue)
	}
	return p
}

// Quote replaces each reference to a warning by the line that find returns, unless that line is "".
func (v *Verdict) Quote(find func(member, clue string) string) {
	for _, list := range [][]Problem{v.Problems, v.Notes} {
		for i, p := range list {
			if p.clue == "" {
				continue
			}
			if line := find(p.member, p.clue); line != "" {
				list[i].Help = strings.TrimSuffix(p.Help, lookFor(p.clue)) + " " + p.member + " has logged: " + line
			}
		}
	}
}

package treecmd

import (
	"bufio"
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"pando/internal/cli/console"
	"pando/internal/cli/undo"
)

// undoReport is what `undo -o json` prints. docs/reference/history.md explains the fields.
type undoReport struct {
	Index       *uint64        `json:"index,omitempty"`
	Time        time.Time      `json:"time,omitzero"`
	From        string         `json:"from,omitempty"`
	Changes     []changeReport `json:"changes"`
	LeftAlone   int            `json:"leftAlone"`
	SharedSince int            `json:"sharedSince"`
	Created     int            `json:"created"`
	Changed     int            `json:"changed"`
	Removed     int            `json:"removed"`
	Failed      []changeReport `json:"failed,omitempty"`
	TakeBack    string         `json:"takeBack,omitempty"`
	Resume      string         `json:"resume,omitempty"`
}

// reportedChange describes a change, and why it was not made if that is not nil.
func reportedChange(c undo.Change, why error) changeReport {
	r := change{sign: c.Sign(), Node: c.Node(), was: c.Now}.report()
	if why != nil {
		return changeReport{Action: r.Action, Key: r.Key, Key64: r.Key64, Dir: r.Dir, Error: why.Error()}
	}
	return r
}

// withReport prints the report in place of the text that carryOut writes, however that ends. A person
// who is asked gets the text on standard error.
func (u *undoing) withReport(plan *undo.Plan, carryOut func() error) error {
	stdout, text := u.s.Out, u.s.Err
	if u.yes || u.dryRun {
		text = io.Discard
	}
	u.s.Out = bufio.NewWriter(text)
	err := carryOut()
	err, u.s.Out = cmp.Or(err, u.s.Flush()), stdout

	r := &u.result
	r.Time, r.From, r.Changes = u.then.Time.UTC(), u.from, []changeReport{}
	r.LeftAlone, r.SharedSince = plan.LeftAlone, plan.SharedSince
	if u.from == "" {
		r.Index = &u.then.Index
	}
	for _, c := range plan.Changes {
		if !c.Implied {
			r.Changes = append(r.Changes, reportedChange(c, nil))
		}
	}
	slices.SortFunc(r.Failed, func(a, b changeReport) int { return strings.Compare(a.Key, b.Key) })
	return cmp.Or(err, console.WriteJSON(u.s.Out, r))
}

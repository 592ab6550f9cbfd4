package ctl

import (
	"bufio"
	"cmp"
	"io"
	"slices"
	"strings"
	"time"

	"pando/internal/cli/undo"
	"pando/internal/cli/v3file"
)

// undoReport is what `undo -o json` prints. docs/reference/history.md explains the fields.
type undoReport struct {
	Index       *uint64      `json:"index,omitempty"`
	Time        time.Time    `json:"time,omitzero"`
	From        string       `json:"from,omitempty"`
	Changes     []undoChange `json:"changes"`
	LeftAlone   int          `json:"leftAlone"`
	SharedSince int          `json:"sharedSince"`
	Created     int          `json:"created"`
	Changed     int          `json:"changed"`
	Removed     int          `json:"removed"`
	Failed      []undoChange `json:"failed,omitempty"`
	TakeBack    string       `json:"takeBack,omitempty"`
	Resume      string       `json:"resume,omitempty"`
}

type undoChange struct {
	Action  string  `json:"action"`
	Key     string  `json:"key,omitempty"`
	Key64   []byte  `json:"key64,omitempty"`
	Dir     bool    `json:"dir,omitempty"`
	Value   *string `json:"value,omitempty"`
	Value64 []byte  `json:"value64,omitempty"`
	Error   string  `json:"error,omitempty"`
}

var undoActions = map[byte]string{'+': "create", '~': "change", '-': "remove"}

// reportedChange describes a change, and why it was not made if that is not nil.
func reportedChange(c undo.Change, why error) undoChange {
	n := v3file.Encodable(c.Node())
	r := undoChange{Action: undoActions[c.Sign()], Key: n.Key, Key64: n.Key64, Dir: n.Dir}
	switch {
	case why != nil:
		r.Error = why.Error()
	case c.Then == nil || n.Dir:
	case n.Value64 != nil:
		r.Value64 = n.Value64
	default:
		r.Value = &n.Value
	}
	return r
}

// withReport prints the report in place of the text that carryOut writes, however that ends. A person
// who is asked gets the text on standard error.
func (u *undoing) withReport(plan *undo.Plan, carryOut func() error) error {
	stdout, text := u.out, u.err
	if u.yes || u.dryRun {
		text = io.Discard
	}
	u.out = bufio.NewWriter(text)
	err := carryOut()
	err, u.out = cmp.Or(err, u.flush()), stdout

	r := &u.result
	r.Time, r.From, r.Changes = u.then.Time.UTC(), u.from, []undoChange{}
	r.LeftAlone, r.SharedSince = plan.LeftAlone, plan.SharedSince
	if u.from == "" {
		r.Index = &u.then.Index
	}
	for _, c := range plan.Changes {
		if !c.Implied {
			r.Changes = append(r.Changes, reportedChange(c, nil))
		}
	}
	slices.SortFunc(r.Failed, func(a, b undoChange) int { return strings.Compare(a.Key, b.Key) })
	return cmp.Or(err, u.printJSONLine(r))
}

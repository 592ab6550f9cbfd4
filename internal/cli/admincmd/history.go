package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"text/tabwriter"
	"time"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/session"
	"pando/internal/cli/undo"
	"pando/internal/cli/v3conn"
	"pando/internal/monitoring/audit"
)

// tableRows is how many rows of a long history are aligned with each other.
const tableRows = 1000

// History prints who changed a key, from the members' audit records.
func History(f *flags.Set) session.Action {
	recursive := f.Bool("recursive", false, "Also show the keys below KEY.")
	f.Alias("recursive", "r")
	since := sinceFlag(f, "Show only what happened")
	return func(ctx context.Context, s *session.Session, words []string) error {
		o := client.HistoryOptions{V3: s.V3, Recursive: *recursive, Since: *since}
		if len(words) == 1 {
			o.Key = cmp.Or(words[0], keyspace.Root)
		}
		c, err := s.Connect(ctx)
		if err != nil {
			return err
		}
		table := newHistoryTable(s.Console, o.Key == "")
		gaps, err := c.History(ctx, o, func(r client.Record) error {
			return s.Format.Print(s.Out, r, func() error { return table.add(r) })
		})
		changes := table.rows
		if err := cmp.Or(table.end(), s.Flush(), explainMissingRoute(err)); err != nil {
			return err
		}
		if changes == 0 && !s.JSON() {
			noteNoChanges(ctx, s.Console, c, o)
		}
		warnOfGaps(s.Console, gaps)
		return nil
	}
}

// sinceFlag declares --since, whose value has the form of HistoryOptions.Since. A duration stays one,
// so that the clock of this machine does not count. about begins the flag's help.
func sinceFlag(f *flags.Set, about string) *string {
	var since string
	about += " since a `time`: 1h, 2d, 15:04, 2026-01-31 or 2026-01-31T15:04:05Z."
	f.Func("since", about, func(text string) error {
		m, err := undo.ParseMoment(text, time.Now())
		if err != nil || m.Index != nil {
			return errors.New(`must be a while such as 1h or 2d, or a time such as 21:30 or "2026-12-25 21:30"`)
		}
		since = undo.SinceOf(m)
		return nil
	})
	return &since
}

// historyTable prints the changes as they come, and then the refusals. Equal refusals share a row,
// because a program without rights repeats its request for as long as it runs.
type historyTable struct {
	out      *tabwriter.Writer
	v3       bool
	bothAPIs bool
	rows     int
	refusals map[refusalKind]client.Record // the latest of each kind, with the count of all
}

// refusalKind has what equal refusals have in common.
type refusalKind struct{ api, user, address, member, request, subject string }

func newHistoryTable(con *console.Console, bothAPIs bool) *historyTable {
	return &historyTable{
		out: tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0), v3: con.V3, bothAPIs: bothAPIs,
		refusals: map[refusalKind]client.Record{},
	}
}

func (t *historyTable) add(r client.Record) error {
	if r.Action != audit.Refused {
		return t.print(&r)
	}
	count := max(r.Count, 1)
	r.Count = 0
	kind := refusalKind{r.API, r.User, addressOf(r.Address, r.ForwardedFor), r.Member, r.Request, subjectOf(&r)}
	r.Count = t.refusals[kind].Count + count
	t.refusals[kind] = r
	return nil
}

func (t *historyTable) end() error {
	byTime := func(a, b client.Record) int { return a.Time.Compare(b.Time) }
	for _, r := range slices.SortedFunc(maps.Values(t.refusals), byTime) {
		if err := t.print(&r); err != nil {
			return err
		}
	}
	return t.out.Flush()
}

// print prints a row, the first one after the heading. In a history of both APIs, a number that is
// not what the heading says has its unit, so that undo does not take it for the other.
func (t *historyTable) print(r *client.Record) error {
	t.rows++
	if t.rows == 1 {
		heading := "INDEX"
		if t.v3 {
			heading = "REVISION"
		}
		fmt.Fprintf(t.out, "TIME\t%s\tAPI\tUSER\tADDRESS\tMEMBER\tACTION\tKEY\n", heading)
	}
	index, none := "-", "-"
	if r.Index > 0 {
		index = strconv.FormatUint(r.Index, 10)
		if t.bothAPIs && r.API == "v3" && !t.v3 {
			index = "revision:" + index
		} else if t.bothAPIs && r.API == "v2" && t.v3 {
			index = "index:" + index
		}
	}
	if r.UnknownClient {
		none = "?"
	}
	fmt.Fprintf(t.out, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Time.Local().Format(time.RFC3339), index, console.Cell(r.API, "-"),
		console.Cell(r.User, none), console.Cell(addressOf(r.Address, r.ForwardedFor), none), console.Cell(r.Member, "-"),
		console.Cell(strings.TrimSpace(r.Action+" "+r.Request), "-"), subjectOf(r))
	if t.rows%tableRows == 0 {
		return t.out.Flush()
	}
	return nil
}

func addressOf(address, forwardedFor string) string {
	if forwardedFor != "" {
		return address + " for " + forwardedFor
	}
	return address
}

// subjectOf is the key of a record, and whatever else it is about.
func subjectOf(r *client.Record) string {
	text, end := cmp.Or(string(r.Key64), r.Key), cmp.Or(string(r.RangeEnd64), r.RangeEnd)
	if r.Truncated {
		text += "..."
	}
	var notes []string
	switch {
	case r.Recursive:
		notes = append(notes, "and all below")
	case end == "\x00":
		notes = append(notes, "to the last key")
	case end != "":
		notes = append(notes, "up to "+end)
	}
	if r.Action == audit.Refused && r.Count > 1 {
		notes = append(notes, fmt.Sprintf("%d times", r.Count))
	} else if r.Action != audit.Refused && r.Count > 0 {
		notes = append(notes, fmt.Sprintf("%d deleted", r.Count))
	}
	if r.Detail != "" {
		notes = append(notes, r.Detail)
	}
	if len(notes) > 0 {
		text += " (" + strings.Join(notes, ", ") + ")"
	}
	return console.Cell(text, "-")
}

// noteNoChanges says that there are none, and where there are some: people forget --v3 and -r.
func noteNoChanges(ctx context.Context, con *console.Console, c *client.Client, o client.HistoryOptions) {
	has := func(v3, recursive bool) (found bool) {
		o.V3, o.Recursive = v3, recursive
		found, _ = undo.HasChanges(ctx, c, o) // without an answer there is no hint
		return found
	}
	hint := ""
	switch v3, recursive := o.V3, o.Recursive; {
	case o.Key == "":
	case !recursive && has(v3, true):
		hint = "; keys below it have some: add -r"
	case has(!v3, recursive):
		hint = map[bool]string{false: "; the v3 API has some: add --v3", true: "; the v2 API has some: omit --v3"}[v3]
	}
	fmt.Fprintf(con.Err, "no changes are recorded%s\n", hint)
}

func warnOfGaps(con *console.Console, gaps []client.Gap) {
	for _, gap := range gaps {
		fmt.Fprintln(con.Err, "warning:", console.Cell(gap.Message, ""))
	}
}

// explainMissingRoute replaces the 404 of a server that does not know history and top.
func explainMissingRoute(err error) error {
	refused, ok := errors.AsType[*client.Error](err)
	if ok && !v3conn.Unavailable(err) && refused.Status == http.StatusNotFound && refused.Message == "404 page not found" {
		return errors.New("no member that was asked keeps records: etcd and Pando 1.0 do not")
	}
	return err
}

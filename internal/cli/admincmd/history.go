package admincmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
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
		table, rows := tabwriter.NewWriter(s.Out, 0, 0, 2, ' ', 0), 0
		gaps, err := c.History(ctx, o, func(r client.Record) error {
			rows++
			return s.Format.Print(s.Out, r, func() error { return printRecord(s.Console, table, rows, &r, o.Key == "") })
		})
		if err := cmp.Or(table.Flush(), s.Flush(), explainMissingRoute(err)); err != nil {
			return err
		}
		if rows == 0 && !s.JSON() {
			noteNoRecords(ctx, s.Console, c, o)
		}
		warnOfGaps(s.Console, gaps)
		return nil
	}
}

// sinceFlag declares --since, whose value is a result of sinceParameter. about begins the flag's help.
func sinceFlag(f *flags.Set, about string) *string {
	var since string
	about += " since a `time`: 1h, 2d, 15:04, 2026-01-31 or 2026-01-31T15:04:05Z."
	f.Func("since", about, func(text string) (err error) {
		since, err = sinceParameter(text, time.Now())
		return err
	})
	return &since
}

// sinceParameter turns what people write for a time into HistoryOptions.Since. A duration stays one,
// so that the clock of this machine does not count.
func sinceParameter(text string, now time.Time) (string, error) {
	m, err := undo.ParseMoment(text, now)
	if err != nil || m.Index != nil {
		return "", errors.New(`must be a while such as 1h or 2d, or a time such as 21:30 or "2026-12-25 21:30"`)
	}
	return undo.SinceOf(m), nil
}

// printRecord prints a row of a history, the first one after the heading. In one of both APIs, a
// number that is not what the heading says has its unit, so that undo does not take it for the other.
func printRecord(con *console.Console, table *tabwriter.Writer, row int, r *client.Record, bothAPIs bool) error {
	if row == 1 {
		heading := "INDEX"
		if con.V3 {
			heading = "REVISION"
		}
		fmt.Fprintf(table, "TIME\t%s\tAPI\tUSER\tADDRESS\tMEMBER\tACTION\tKEY\n", heading)
	}
	index, none := "-", "-"
	if r.Index > 0 {
		index = strconv.FormatUint(r.Index, 10)
		if bothAPIs && r.API == "v3" && !con.V3 {
			index = "revision:" + index
		} else if bothAPIs && r.API == "v2" && con.V3 {
			index = "index:" + index
		}
	}
	if r.UnknownClient {
		none = "?"
	}
	fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Time.Local().Format(time.RFC3339), index, console.Cell(r.API, "-"),
		console.Cell(r.User, none), console.Cell(addressOf(r.Address, r.ForwardedFor), none), console.Cell(r.Member, "-"),
		console.Cell(strings.TrimSpace(r.Action+" "+r.Request), "-"), subjectOf(r))
	if row%tableRows == 0 {
		return table.Flush()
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
	if r.Count > 0 && r.Action == audit.Refused {
		notes = append(notes, fmt.Sprintf("%d more", r.Count))
	} else if r.Count > 0 {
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

// noteNoRecords says that there are none, and where there are some: people forget --v3 and -r.
func noteNoRecords(ctx context.Context, con *console.Console, c *client.Client, o client.HistoryOptions) {
	has := func(v3, recursive bool) (found bool) {
		o.V3, o.Recursive = v3, recursive
		found, _ = undo.HasRecords(ctx, c, o) // without an answer there is no hint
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
	fmt.Fprintf(con.Err, "no records%s\n", hint)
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

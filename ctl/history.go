package ctl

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
	"unicode"

	"pando/client"
	"pando/internal/cli/keyspace"
	"pando/internal/cli/undo"
	"pando/internal/cli/v3conn"
	"pando/internal/history/audit"
)

// tableRows is how many rows of a long history are aligned with each other.
const tableRows = 1000

func history(f *flags) action {
	recursive := f.Bool("recursive", false, "Also show the keys below KEY.")
	f.alias("recursive", "r")
	since := sinceFlag(f, "Show only what happened")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) > 1 {
			return usage("Error:  history takes one key")
		}
		o := client.HistoryOptions{V3: s.v3, Recursive: *recursive, Since: *since}
		if len(words) == 1 {
			o.Key = cmp.Or(words[0], keyspace.Root)
		}
		c, err := s.connect(ctx)
		if err != nil {
			return err
		}
		table, rows := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0), 0
		gaps, err := c.History(ctx, o, func(r client.Record) error {
			rows++
			return s.output.Print(s.out, r, func() error { return s.printRecord(table, rows, &r, o.Key == "") })
		})
		if err := cmp.Or(table.Flush(), s.flush(), explainMissingRoute(err)); err != nil {
			return err
		}
		if rows == 0 && !s.json() {
			s.noteNoRecords(ctx, c, o)
		}
		s.warnOfGaps(gaps)
		return nil
	}
}

// sinceFlag declares --since, whose value is a result of sinceParameter. about begins the flag's help.
func sinceFlag(f *flags, about string) *string {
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
	return sinceOf(m), nil
}

func sinceOf(m undo.Moment) string {
	if m.Time.IsZero() {
		return m.Ago.String()
	}
	return m.Time.Format(time.RFC3339Nano)
}

// printRecord prints a row of a history, the first one after the heading. In one of both APIs, a
// number that is not what the heading says has its unit, so that undo does not take it for the other.
func (s *session) printRecord(table *tabwriter.Writer, row int, r *client.Record, bothAPIs bool) error {
	if row == 1 {
		heading := "INDEX"
		if s.v3 {
			heading = "REVISION"
		}
		fmt.Fprintf(table, "TIME\t%s\tAPI\tUSER\tADDRESS\tMEMBER\tACTION\tKEY\n", heading)
	}
	index, none := "-", "-"
	if r.Index > 0 {
		index = strconv.FormatUint(r.Index, 10)
		if bothAPIs && r.API == "v3" && !s.v3 {
			index = "revision:" + index
		} else if bothAPIs && r.API == "v2" && s.v3 {
			index = "index:" + index
		}
	}
	if r.UnknownClient {
		none = "?"
	}
	fmt.Fprintf(table, "%s\t%s\t%s\t%s\t%s\t%s\t%s\t%s\n", r.Time.Local().Format(time.RFC3339), index, cell(r.API, "-"),
		cell(r.User, none), cell(addressOf(r.Address, r.ForwardedFor), none), cell(r.Member, "-"),
		cell(strings.TrimSpace(r.Action+" "+r.Request), "-"), subjectOf(r))
	if row%tableRows == 0 {
		return table.Flush()
	}
	return nil
}

// cell is text that a client may have chosen, fit for a table. Invisible characters are escaped too,
// because some of them reverse what follows, and so make one name look like another.
func cell(text, ifEmpty string) string {
	var b strings.Builder
	for _, c := range keyspace.Printable(text) {
		if unicode.IsGraphic(c) {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(c), "'"))
		}
	}
	return cmp.Or(b.String(), ifEmpty)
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
	return cell(text, "-")
}

// noteNoRecords says that there are none, and where there are some: people forget --v3 and -r.
func (s *session) noteNoRecords(ctx context.Context, c *client.Client, o client.HistoryOptions) {
	has := func(v3, recursive bool) (found bool) {
		o.V3, o.Recursive = v3, recursive
		found, _ = hasRecords(ctx, c, o) // without an answer there is no hint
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
	fmt.Fprintf(s.err, "no records%s\n", hint)
}

func hasRecords(ctx context.Context, c *client.Client, o client.HistoryOptions) (found bool, err error) {
	_, err = c.History(ctx, o, func(client.Record) error {
		found = true
		return context.Canceled
	})
	return found, err
}

func (s *session) warnOfGaps(gaps []client.Gap) {
	for _, gap := range gaps {
		fmt.Fprintln(s.err, "warning:", cell(gap.Message, ""))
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

package admincmd

import (
	"cmp"
	"fmt"
	"strings"
	"text/tabwriter"
	"time"

	"pando/internal/cli/console"
	"pando/internal/monitoring/audit"
	"pando/internal/monitoring/warnings"
)

// briefSpan is how far `pando status` looks back without --since.
const briefSpan = "1h"

// printWarnings prints the members' recent warnings after a blank line, and reports whether there was
// anything to print. since is "" without --since.
func printWarnings(con *console.Console, list audit.Warnings, since string) bool {
	lines := warnings.Lines(list.Recent)
	shown := lines
	if since == "" {
		shown = warnings.Brief(lines)
	}
	switch {
	case len(shown) > 0:
		fmt.Fprintf(con.Out, "\n%s (these may be over):\n", describeSince(since))
		printEntries(con, shown)
		if len(shown) < len(lines) {
			fmt.Fprintf(con.Out, "... shortened from %d lines, which --since %s shows.\n", len(lines), briefSpan)
		}
	case len(list.Gaps) > 0:
		fmt.Fprintln(con.Out)
	case since != "":
		fmt.Fprintf(con.Out, "\n%s, no member has recorded a warning.\n", describeSince(since))
	default:
		return false
	}
	for _, gap := range list.Gaps {
		fmt.Fprintf(con.Out, "(%s)\n", console.Cell(gap.Message, ""))
	}
	if since != "" {
		fmt.Fprintln(con.Out, "To see who has changed or deleted keys, run `pando history`.")
	}
	return true
}

// describeSince takes the value of sinceFlag, or "" for briefSpan.
func describeSince(since string) string {
	if at, err := time.Parse(time.RFC3339, since); err == nil {
		return "Since " + timeOfDay(at, time.Now())
	}
	ago, _ := time.ParseDuration(cmp.Or(since, briefSpan))
	switch {
	case ago == time.Hour:
		return "In the last hour"
	case ago%time.Hour == 0:
		return fmt.Sprintf("In the last %d hours", ago/time.Hour)
	}
	return "In the last " + ago.String()
}

var levelMarks = map[string]string{"warn": "WARN", "error": "ERROR"}

func printEntries(con *console.Console, entries []warnings.Entry) {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	for _, e := range entries {
		when, text := timeOfDay(e.First, time.Now()), e.Message
		if e.Last.Unix() != e.First.Unix() {
			when += "-" + timeOfDay(e.Last, e.First)
		}
		switch {
		case e.Count > 1 && e.Clients: // a member logs only some of the lines that clients cause
			text += fmt.Sprintf(" (at least %d times)", e.Count)
		case e.Count > 1:
			text += fmt.Sprintf(" (%d times)", e.Count)
		}
		text = console.Cell(strings.TrimSpace(text+"  "+e.Details), "")
		text = strings.ReplaceAll(text, `\\`, `\`) // the member has escaped the text already
		fmt.Fprintf(table, "%s\t%s\t%s\t%s\n", when, levelMarks[e.Level], console.Cell(e.Member, "-"), text)
	}
	_ = table.Flush() // an error shows when the session's output is flushed
}

// timeOfDay writes a local time, and adds its date unless that is the date of day.
func timeOfDay(t, day time.Time) string {
	return strings.TrimPrefix(t.Local().Format(time.DateTime), day.Local().Format(time.DateOnly)+" ")
}

package admincmd

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"pando/internal/cli/console"
	"pando/internal/history/audit"
	"pando/internal/history/recent"
)

// Without --since, `pando status` lists at most briefEntries of the last briefSpan.
const (
	briefSpan    = "1h"
	briefEntries = 20
)

// printWarnings prints the members' recent warnings after a blank line, and reports whether there was
// anything to print. since is "" without --since.
func printWarnings(con *console.Console, list audit.Warnings, since string) bool {
	shown := list.Recent
	if since == "" {
		shown = briefly(shown)
	}
	switch {
	case len(shown) > 0:
		fmt.Fprintf(con.Out, "\n%s (these may be over):\n", describeSince(since))
		printEntries(con, shown)
		if omitted := len(list.Recent) - len(shown); omitted > 0 {
			fmt.Fprintf(con.Out, "... and %d more, which --since %s shows.\n", omitted, briefSpan)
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
	return true
}

// briefly selects the newest entries. It prefers warnings about members, and takes routine entries
// last. Routine entries alone are not worth a list.
func briefly(all []recent.Entry) []recent.Entry {
	if !slices.ContainsFunc(all, func(e recent.Entry) bool { return !e.Routine }) {
		return nil
	}
	rank := func(e recent.Entry) int {
		switch {
		case e.Routine:
			return 2
		case e.Clients || e.Level == "info":
			return 1
		}
		return 0
	}
	best := slices.SortedStableFunc(slices.Values(all), func(a, b recent.Entry) int {
		return cmp.Or(rank(a)-rank(b), b.Last.Compare(a.Last))
	})
	best = best[:min(len(best), briefEntries)]
	recent.Sort(best)
	return best
}

// describeSince takes a result of sinceParameter, or "" for briefSpan.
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

func printEntries(con *console.Console, entries []recent.Entry) {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	for _, e := range entries {
		when, text := timeOfDay(e.First, time.Now()), e.Message
		if e.Last.Unix() != e.First.Unix() {
			when += "-" + timeOfDay(e.Last, e.First)
		}
		if e.Count > 1 {
			text += fmt.Sprintf(" (%d times)", e.Count)
		}
		text = console.Cell(strings.TrimSpace(text+"  "+e.Details), "")
		text = strings.ReplaceAll(text, `\\`, `\`) // the member has escaped the text already
		fmt.Fprintf(table, "%s\t%s\t%s\n", when, console.Cell(e.Member, "-"), text)
	}
	_ = table.Flush() // an error shows when the session's output is flushed
}

// timeOfDay writes a local time, and adds its date unless that is the date of day.
func timeOfDay(t, day time.Time) string {
	return strings.TrimPrefix(t.Local().Format(time.DateTime), day.Local().Format(time.DateOnly)+" ")
}

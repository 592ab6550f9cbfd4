package ctl

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"text/tabwriter"
	"time"

	"github.com/dustin/go-humanize"
	"golang.org/x/term"

	"pando/client"
	"pando/internal/host/wait"
)

const (
	topPause = 2 * time.Second
	// clearScreen moves the cursor to the top and erases what is below.
	clearScreen = "\x1b[H\x1b[J"
	// topMargin is how many lines of a terminal are left to headings and warnings.
	topMargin = 6
)

func top(f *flags) action {
	once := f.Bool("once", false, "Print the list once, not every two seconds.")
	return func(ctx context.Context, s *session, words []string) error {
		if len(words) > 0 {
			return usage("Error:  top takes no arguments")
		}
		c, err := s.connect(ctx)
		if err != nil {
			return err
		}
		for {
			if err := s.showTop(ctx, c, *once); err != nil || *once {
				return err
			}
			if !wait.Sleep(ctx, topPause) {
				return context.Cause(ctx)
			}
		}
	}
}

// showTop prints the busiest clients. Unless it does so once, it redraws a terminal.
func (s *session) showTop(ctx context.Context, c *client.Client, once bool) error {
	loads, gaps, err := c.Top(ctx)
	if err != nil {
		return explainMissingRoute(err)
	}
	err = s.output.Print(s.out, loads, func() error {
		if _, height, notTerminal := term.GetSize(int(os.Stdout.Fd())); notTerminal == nil && !once {
			s.verbatim(func() { fmt.Fprint(s.out, clearScreen) })
			loads = loads[:min(len(loads), max(height-topMargin, topMargin))]
		}
		return s.printLoads(loads)
	})
	if err := cmp.Or(err, s.flush()); err != nil {
		return err
	}
	s.warnOfGaps(gaps)
	return nil
}

func (s *session) printLoads(loads []client.Load) error {
	table := tabwriter.NewWriter(s.out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ADDRESS\tUSER\tAPI\tREQUESTS/10s\tBYTES/10s\tWATCHES")
	for _, l := range loads {
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%d\n", cell(addressOf(l.Address, l.ForwardedFor), "-"), cell(l.User, "-"),
			cell(l.API, "-"), l.Requests, humanize.IBytes(l.Bytes), l.Watches)
	}
	return table.Flush()
}

package admincmd

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"text/tabwriter"
	"time"

	humanize "github.com/dustin/go-humanize"
	"golang.org/x/term"

	"pando/client"
	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/wait"
)

const (
	topPause = 2 * time.Second
	// clearScreen moves the cursor to the top and erases what is below.
	clearScreen = "\x1b[H\x1b[J"
	// topMargin is how many lines of a terminal are left to headings and warnings.
	topMargin = 6
)

// Top prints the clients that cause the most load.
func Top(f *flags.Set) session.Action {
	once := f.Bool("once", false, "Print the list once, not every two seconds.")
	return func(ctx context.Context, s *session.Session, _ []string) error {
		c, err := s.Connect(ctx)
		if err != nil {
			return err
		}
		for {
			if err := showTop(ctx, s.Console, c, *once); err != nil || *once {
				return err
			}
			if !wait.Sleep(ctx, topPause) {
				return context.Cause(ctx)
			}
		}
	}
}

// showTop prints the busiest clients. Unless it does so once, it redraws a terminal.
func showTop(ctx context.Context, con *console.Console, c *client.Client, once bool) error {
	loads, gaps, err := c.Top(ctx)
	if err != nil {
		return explainMissingRoute(err)
	}
	err = con.Format.Print(con.Out, loads, func() error {
		if _, height, notTerminal := term.GetSize(int(os.Stdout.Fd())); notTerminal == nil && !once {
			con.Verbatim(func() { fmt.Fprint(con.Out, clearScreen) })
			loads = loads[:min(len(loads), max(height-topMargin, topMargin))]
		}
		return printLoads(con, loads)
	})
	if err := cmp.Or(err, con.Flush()); err != nil {
		return err
	}
	warnOfGaps(con, gaps)
	return nil
}

func printLoads(con *console.Console, loads []client.Load) error {
	table := tabwriter.NewWriter(con.Out, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ADDRESS\tUSER\tAPI\tREQUESTS/10s\tBYTES/10s\tWATCHES\tMETHOD\tKEY\tWATCHED")
	for _, l := range loads {
		fmt.Fprintf(table, "%s\t%s\t%s\t%d\t%s\t%d\t%s\t%s\t%s\n",
			console.Cell(addressOf(l.Address, l.ForwardedFor), "-"), console.Cell(l.User, "-"),
			console.Cell(l.API, "-"), l.Requests, humanize.IBytes(l.Bytes), l.Watches,
			console.Cell(l.Method, "-"), console.Cell(l.Key, "-"), console.Cell(l.Watched, "-"))
	}
	return table.Flush()
}

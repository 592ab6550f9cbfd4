package command

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"

	"pando/bench"
)

// runBench is `pando bench`: load on any server of the v2 API, and what it measures. It returns the exit code:
// 2 if the flags are wrong, 1 if no request succeeded. Ctrl-C ends the run early, a second one the process.
func runBench(p *program, args []string) int {
	options, err := bench.Parse(args, p.out)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		fmt.Fprintln(p.errOut, "pando bench:", err)
		return badFlag
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer context.AfterFunc(ctx, stop)()
	var progress io.Writer
	if f, ok := p.errOut.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		progress = f
	}
	result, err := bench.Run(ctx, options, progress)
	if err != nil {
		fmt.Fprintln(p.errOut, "pando bench:", err)
		return 1
	}
	write := result.WriteText
	if options.JSON {
		write = result.WriteJSON
	}
	if err := write(p.out); err != nil {
		fmt.Fprintln(p.errOut, "pando bench:", err)
		return 1
	}
	if result.Requests == 0 {
		return 1
	}
	return 0
}

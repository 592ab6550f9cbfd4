package command

import (
	"context"
	"errors"
	"flag"
	"io"
	"os"
	"os/signal"
	"syscall"

	"golang.org/x/term"

	"pando/bench"
	"pando/internal/cli/output"
)

// runBench is `pando bench`: load on any server of the v2 API, and what it measures. It returns the exit code:
// 2 if the flags are wrong, 1 if no request succeeded. Ctrl-C ends the run early, a second one the process.
func runBench(p *program, args []string) int {
	options, err := bench.Parse(args, p.out)
	switch {
	case errors.Is(err, flag.ErrHelp):
		return 0
	case err != nil:
		return p.fail("bench", badFlag, err)
	}
	ctx, stop := signal.NotifyContext(context.Background(), syscall.SIGTERM, syscall.SIGINT)
	defer context.AfterFunc(ctx, stop)()
	var progress io.Writer
	if f, ok := p.errOut.(*os.File); ok && term.IsTerminal(int(f.Fd())) {
		progress = f
	}
	result, err := bench.Run(ctx, options, progress)
	if err != nil {
		return p.fail("bench", 1, err)
	}
	write := result.WriteText
	if options.JSON || p.format == output.JSON {
		write = result.WriteJSON
	}
	if err := write(p.out); err != nil {
		return p.fail("bench", 1, err)
	}
	if result.Requests == 0 {
		return 1
	}
	return 0
}

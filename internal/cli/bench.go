package cli

import (
	"context"
	"crypto/tls"
	"errors"
	"flag"
	"io"
	"os"
	"os/signal"
	"strings"
	"syscall"

	"golang.org/x/term"

	"pando/internal/cli/bench"
	"pando/internal/cli/console"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
	"pando/internal/security/ca"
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
	if err := p.chooseBenchTarget(options, args); err != nil {
		return p.fail("bench", 1, err)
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
	if options.JSON || p.format == console.JSON {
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

// chooseBenchTarget directs a run without --endpoints at the member on this machine, if there is one.
func (p *program) chooseBenchTarget(o *bench.Options, args []string) error {
	given := func(name string) bool { return hasFlag(args, name) }
	if given("endpoints") {
		return nil
	}
	m, _ := session.FindLocal(given)
	if m == nil && !session.NamesServer(given) {
		m = memberOfRootEnv()
	}
	if m == nil || !strings.HasPrefix(m.Endpoint, "https://") { // bench cannot use a socket file
		p.noteIgnoredEndpoints(o.Endpoints...)
		return nil
	}
	trust, err := m.TLS()
	if err != nil {
		return err
	}
	root, err := tls.LoadX509KeyPair(m.Dir.CertFile(ca.RootPair), m.Dir.KeyFile(ca.RootPair))
	o.Endpoints, o.Authorities, o.Certificates = []string{m.Endpoint}, trust.RootCAs, []tls.Certificate{root}
	return err
}

// memberOfRootEnv returns the member that `pando env` has selected. It returns nil if a variable
// names another server, or if another server has the default address.
func memberOfRootEnv() *enroll.Local {
	dir := dirOfRootEnv()
	if dir == "" {
		return nil
	}
	selected, _ := enroll.ReadLocal(dir)
	if selected == nil || variableForOtherServer(selected.Endpoint) != "" {
		return nil
	}
	m, _ := session.FindLocalIn([]string{dir}, true)
	return m
}

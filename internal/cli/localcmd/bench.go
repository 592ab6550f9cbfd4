package localcmd

import (
	"context"
	"flag"
	"io"
	"os"
	"os/signal"
	"slices"
	"strings"
	"syscall"

	"pando/internal/cli/bench"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/cluster/start/enroll"
)

// Bench is `pando bench`: load on any server, and what it measures. The exit status is 1 if no
// request succeeded. Ctrl-C ends the run early, and a second Ctrl-C ends the process.
func Bench(f *flags.Set) session.Action {
	readOptions := bench.Define(f)
	return func(ctx context.Context, s *session.Session, words []string) error {
		if len(words) == 0 && len(f.Uses) == 0 {
			return flag.ErrHelp
		}
		options, err := readOptions(words)
		if err != nil {
			return exit.BadLine(err)
		}
		if err := logInBench(s, options); err != nil {
			return exit.BadLine(err)
		}
		if err := chooseBenchTarget(s, options); err != nil {
			return err
		}
		defer context.AfterFunc(ctx, func() { signal.Reset(syscall.SIGTERM, syscall.SIGINT) })()
		return runBench(ctx, s, options)
	}
}

func runBench(ctx context.Context, s *session.Session, options *bench.Options) error {
	var progress io.Writer
	if s.ErrIsTerminal() {
		progress = os.Stderr // s.Err would escape the characters that redraw the line
	}
	result, err := bench.Run(ctx, options, progress)
	if err != nil {
		return err
	}
	write := result.WriteText
	if options.JSON || s.JSON() {
		write = result.WriteJSON
	}
	if err := write(s.Out); err != nil {
		return err
	}
	if result.Requests == 0 {
		return &exit.Error{Status: exit.StatusUsage}
	}
	return nil
}

// logInBench gives a run the client's login and certificates, if a flag asks for them.
func logInBench(s *session.Session, o *bench.Options) (err error) {
	if slices.ContainsFunc([]string{"ca-file", "cacert", "cert-file", "cert", "key-file", "key"}, s.HasGlobalFlag) {
		if o.TLS, err = s.TLS(o.Endpoints...); err != nil {
			return err
		}
	}
	if !s.HasGlobalFlag("username") && !s.HasGlobalFlag("password-file") {
		return nil
	}
	name, password, err := s.Credentials()
	if name != "" {
		o.Username = name + ":" + password
	}
	return err
}

// chooseBenchTarget directs a run without --endpoints at the member on this machine, if there is one.
func chooseBenchTarget(s *session.Session, o *bench.Options) (err error) {
	if s.HasGlobalFlag("endpoints") {
		return nil
	}
	m, _ := session.FindLocal(s.HasGlobalFlag)
	if m == nil && !session.NamesServer(s.HasGlobalFlag) {
		m = memberOfRootEnv()
	}
	if m == nil || !strings.HasPrefix(m.Endpoint, "https://") { // bench cannot use a socket file
		noteIgnoredEndpoints(s, o.Endpoints...)
		return nil
	}
	o.Endpoints = []string{m.Endpoint}
	o.TLS, err = m.TLS()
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

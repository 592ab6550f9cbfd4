package clientcmd

import (
	"context"
	"errors"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// CalledEtcdctl reports whether the program was called by the name of etcd's client, as through a link.
func CalledEtcdctl(program string) bool {
	return strings.HasPrefix(filepath.Base(program), "etcdctl")
}

// ServerFlags reports whether a command line of pando's starts a server, and returns the server's flags.
// A line is for a command if its first word that is no flag names that command. An unknown word there
// counts as a mistyped command, unless the line may as well be the server's.
func ServerFlags(args []string, asEtcd bool) (serverFlags []string, ok bool) {
	all := commands()
	if len(args) > 0 && all.named(args[0]).isServer() {
		return args[1:], true
	}
	s, global := blankSession()
	if global.Parse(all.commandFirst(args)) != nil {
		return args, !all.hasBadFlag(global, args)
	}
	switch word := global.Arg(0); {
	case word == "":
		return args, true
	case all.begins(word), s.NamesEndpoints(), s.NoSync, s.V3:
		return nil, false
	}
	return args, asEtcd || strings.HasPrefix(args[0], "-")
}

// blankSession returns a session without input or output, and the flags that fill it in.
func blankSession() (*session.Session, *flags.Set) {
	s := session.New(&console.Console{}, nil)
	return s, s.DefineFlags()
}

// hasBadFlag reports whether flags that cannot be read stand before a command, on a line that has
// none of the server's own. A directory may be called like a command: --data-dir backup.
func (t table) hasBadFlag(global *flags.Set, args []string) bool {
	rest := args
	for len(rest) > 0 && strings.HasPrefix(rest[0], "-") {
		unknown := global.Lookup(flags.Name(rest[0])) == nil
		rest = rest[flags.Length(global.FlagSet, rest):]
		if unknown && len(rest) > 0 && !t.begins(rest[0]) && !strings.HasPrefix(rest[0], "-") {
			rest = rest[1:] // its value
		}
	}
	return len(rest) > 0 && t.begins(rest[0]) && !slices.ContainsFunc(args, func(word string) bool {
		name := flags.Name(word)
		return strings.HasPrefix(word, "-") && global.Lookup(name) == nil && config.IsFlag(name)
	})
}

// Main runs a command and returns its exit status. A signal that ends a command ends the process, too.
func Main(program string, args []string) int {
	s := session.New(console.New(os.Stdout, os.Stderr, CalledEtcdctl(program)), os.Stdin)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	go func() { // ends with the process
		cancel(&exit.Interrupt{Signal: (<-signals).(syscall.Signal)})
	}()
	status := run(ctx, s, args)
	by, interrupted := errors.AsType[*exit.Interrupt](context.Cause(ctx))
	// Process 1 of a container cannot die of its own signal, and Go would then exit with 2.
	if interrupted && status > exit.StatusSignal && os.Getpid() != 1 {
		signal.Reset(by.Signal)
		_ = syscall.Kill(os.Getpid(), by.Signal) // a shell that runs a loop looks for that
		<-time.After(time.Second)                // it comes at once, unless the parent had it ignored
	}
	return status
}

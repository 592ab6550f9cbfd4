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

// Wants reports whether a command line of pando's is for the client: its first word that is no flag is the
// name of a command, or unknown behind flags that only the client has.
func Wants(args []string) bool {
	s, f := blankSession()
	if f.Parse(args) != nil {
		return hasBadFlag(f, args)
	}
	return isCommand(f.Args()) || ((s.NamesEndpoints() || s.NoSync || s.V3) && f.NArg() > 0)
}

// blankSession returns a session without input or output, and the flags that fill it in.
func blankSession() (*session.Session, *flags.Set) {
	s := session.New(&console.Console{}, nil)
	return s, s.DefineFlags()
}

// hasBadFlag reports whether flags that cannot be read stand before a command, on a line that has
// none of the server's own. A directory may be called like a command: --data-dir backup.
func hasBadFlag(global *flags.Set, args []string) bool {
	rest := args
	for len(rest) > 0 && strings.HasPrefix(rest[0], "-") {
		unknown := global.Lookup(flags.Name(rest[0])) == nil
		rest = rest[flags.Length(global.FlagSet, rest):]
		if unknown && len(rest) > 0 && !isCommand(rest) && !strings.HasPrefix(rest[0], "-") {
			rest = rest[1:] // its value
		}
	}
	return isCommand(rest) && !slices.ContainsFunc(args, func(word string) bool {
		name := flags.Name(word)
		return strings.HasPrefix(word, "-") && global.Lookup(name) == nil && config.IsFlag(name)
	})
}

// isCommand reports whether the words begin with a command, or with the first word of several.
func isCommand(words []string) bool {
	return find(words) != nil || len(words) > 0 && group(words[0]) != nil
}

// NamesEndpoints reports whether these are flags of the client that say which server to ask.
func NamesEndpoints(args []string) bool {
	s, f := blankSession()
	return f.Parse(args) == nil && s.NamesEndpoints()
}

// AsksVersion reports whether this is the command version, after any flags of the client.
func AsksVersion(args []string) bool {
	f := session.GlobalFlags()
	return f.Parse(args) == nil && f.Arg(0) == "version"
}

// Main runs the client and returns its exit status. A signal that ends a command ends the process, too.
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

package ctl

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"pando/client"
	"pando/config"
	"pando/internal/cli/output"
)

// The exit statuses of etcd's client.
const (
	statusOK          = 0
	statusUsage       = 1 // or a refused change of members, users or roles
	statusUnreachable = 2 // no endpoint has answered
	statusRefused     = 4 // the server refuses, or failed
	statusUnhealthy   = 5
	statusSignal      = 128 // and the signal's number, as shells have it
)

// failure is an error that knows how the process ends.
type failure struct {
	status int
	text   string // to be printed as it is, on a line of its own; "": nothing
	cause  error  // that the text was made from, or nil
}

// failWith gives an error an exit status.
func failWith(status int, err error) *failure {
	return &failure{status: status, text: errorText(err), cause: err}
}

// rootCause is the error before it was given any exit status.
func (f *failure) rootCause() error {
	if inner, ok := errors.AsType[*failure](f.cause); ok {
		return inner.rootCause()
	}
	return cmp.Or(f.cause, error(f))
}

func (f *failure) Error() string { return f.text }

// usage is the failure of a command that was called in the wrong way.
func usage(text string) *failure { return &failure{status: statusUsage, text: text} }

// failPlainly gives an error the status 1. It keeps only the text, so no advice depends on the cause.
func failPlainly(err error) *failure { return usage(errorText(err)) }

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
	return isCommand(f.Args()) || ((s.namesEndpoints() || s.noSync || s.v3) && f.NArg() > 0)
}

// blankSession returns a session without input or output, and the flags that fill it in.
func blankSession() (*session, *flags) {
	s := newSession(&console{}, nil)
	return s, s.defineFlags()
}

// hasBadFlag reports whether flags that cannot be read stand before a command, on a line that has
// none of the server's own. A directory may be called like a command: --data-dir backup.
func hasBadFlag(global *flags, args []string) bool {
	rest := args
	for len(rest) > 0 && strings.HasPrefix(rest[0], "-") {
		unknown := global.Lookup(flagName(rest[0])) == nil
		rest = rest[flagLength(global.FlagSet, rest):]
		if unknown && len(rest) > 0 && !isCommand(rest) && !strings.HasPrefix(rest[0], "-") {
			rest = rest[1:] // its value
		}
	}
	return isCommand(rest) && !slices.ContainsFunc(args, func(word string) bool {
		name := flagName(word)
		return strings.HasPrefix(word, "-") && global.Lookup(name) == nil && config.IsFlag(name)
	})
}

func flagName(word string) string {
	name, _, _ := strings.Cut(strings.TrimLeft(word, "-"), "=")
	return name
}

// isCommand reports whether the words begin with a command, or with the first word of several.
func isCommand(words []string) bool {
	return find(words) != nil || len(words) > 0 && group(words[0]) != nil
}

func (s *session) namesEndpoints() bool { return s.endpoints+s.endpoint+s.peers != "" }

// NamesEndpoints reports whether these are flags of the client that say which server to ask.
func NamesEndpoints(args []string) bool {
	s, f := blankSession()
	return f.Parse(args) == nil && s.namesEndpoints()
}

// AsksVersion reports whether this is the command version, after any flags of the client.
func AsksVersion(args []string) bool {
	f := globalFlags()
	return f.Parse(args) == nil && f.Arg(0) == "version"
}

// Main runs the client and returns its exit status. A signal that ends a command ends the process, too.
func Main(program string, args []string) int {
	s := newSession(newConsole(os.Stdout, os.Stderr, CalledEtcdctl(program)), os.Stdin)
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	ctx, cancel := context.WithCancelCause(context.Background())
	defer cancel(nil)
	go func() { // ends with the process
		cancel(&interrupt{signal: (<-signals).(syscall.Signal)})
	}()
	status := s.run(ctx, args)
	by, interrupted := errors.AsType[*interrupt](context.Cause(ctx))
	// Process 1 of a container cannot die of its own signal, and Go would then exit with 2.
	if interrupted && status > statusSignal && os.Getpid() != 1 {
		signal.Reset(by.signal)
		_ = syscall.Kill(os.Getpid(), by.signal) // a shell that runs a loop looks for that
		<-time.After(time.Second)                // it comes at once, unless the parent had it ignored
	}
	return status
}

// interrupt is why a context ended: somebody wants the command to stop.
type interrupt struct{ signal syscall.Signal }

func (i *interrupt) Error() string { return i.signal.String() }

// run finds the command, reads its flags, carries it out, and prints why it failed.
func (s *session) run(ctx context.Context, args []string) int {
	global := s.defineFlags()
	if err := cmp.Or(s.defaultTimeouts(global), global.Parse(args)); err != nil {
		return s.wrongUsage(nil, err)
	}
	words := global.Args()
	if len(words) > 1 && words[0] == "help" && isCommand(words[1:]) {
		words, s.help = words[1:], true
	}
	if len(words) > 0 && group(words[0]) != nil { // member --debug list
		if err := global.Parse(words[1:]); err != nil {
			return s.wrongUsage(nil, err)
		}
		words = append(words[:1:1], global.Args()...)
	}
	cmd := find(words)
	if len(words) > 0 && words[0] == healthCommand.name && !s.etcdctl {
		cmd = healthCommand
	}
	if cmd == nil || s.lacks(cmd.name) {
		return s.withoutCommand(words)
	}
	f := newFlags(cmd.name)
	do := cmd.define(f)
	f.inherit(global)
	words, err := f.parse(words[strings.Count(cmd.name, " ")+1:], cmd.rest)
	switch {
	case err != nil:
		return s.wrongUsage(cmd, err)
	case s.help:
		s.explain(cmd, f)
		return s.report(ctx, cmd, false, s.flush())
	case s.v3 && !cmd.v3:
		return s.wrongUsage(cmd, whyNoV3(cmd))
	case !s.etcdctl && s.output.Check() != nil:
		return s.wrongUsage(cmd, s.output.Check())
	case s.etcdctl && !cmd.hasFormatsInEtcdctl():
		s.output = output.Simple
	}
	global.Visit(s.noteFlag)
	f.Visit(s.noteFlag)
	s.warnOfExtraWords(cmd, words)
	limited, cancel := s.limited(ctx, cmd.name, cmd.long)
	defer cancel()
	err = do(limited, s, words)
	if flushed := s.flush(); err == nil {
		err = flushed
	}
	return s.report(ctx, cmd, s.isEndless(cmd, f), err)
}

// noteFlag records that a flag was given, and warns if its value is empty.
func (s *session) noteFlag(fl *flag.Flag) {
	s.given[fl.Name] = true
	s.warnIfEmpty(fl)
}

// warnIfEmpty says what replaces an empty flag, which often comes from an unset shell variable.
// Scripts may rely on such a flag, so it is not refused.
func (s *session) warnIfEmpty(fl *flag.Flag) {
	value, ok := fl.Value.(flag.Getter)
	if s.etcdctl || !ok || value.Get() != "" || fl.DefValue != "" {
		return
	}
	instead := "it is ignored"
	switch fl.Name {
	case "endpoints", "endpoint", "peers", "C", "discovery-srv", "D":
		cluster := cmp.Or(s.chooseCluster().value, strings.Join(client.DefaultEndpoints, ","))
		instead = "the command goes to " + withoutPasswords(cluster)
	case "swap-with-value", "with-value":
		instead = "the key's value is not compared"
	case "to":
		instead = "the keys go to the directory that the file names"
	}
	s.warn(fmt.Sprintf("--%s is empty, so %s", fl.Name, instead))
}

// warnOfExtraWords only warns, because scripts may pass such words. It does not repeat them, because
// they may be a part of a secret. Plain commands check their words themselves.
func (s *session) warnOfExtraWords(cmd *command, words []string) {
	unlimited := strings.Contains(cmd.words, "...") || cmd.about == ""
	if s.etcdctl || cmd.plain || unlimited || len(words) <= len(strings.Fields(cmd.words)) {
		return
	}
	s.warn("extra arguments are not used; quote one that has spaces. Usage: " + s.synopsis(cmd))
}

// lacks reports whether a command is unknown under the program's name. To etcdctl, this one is v3's.
func (s *session) lacks(command string) bool { return s.etcdctl && command == "auth status" }

// wrongUsage says what is wrong with the flags. etcd's client writes that to standard output.
func (s *session) wrongUsage(cmd *command, err error) int {
	if s.json() && !s.etcdctl {
		s.output.Fail(s.err, "", output.Failure{Error: err.Error()})
		return statusUsage
	}
	var to io.Writer = s.err
	if s.etcdctl {
		to = s.out
	}
	fmt.Fprintf(to, "Incorrect Usage: %v\n", err)
	if cmd != nil && !s.etcdctl && strings.Contains(cmd.words, "VALUE") {
		fmt.Fprintln(to, "If a value begins with a dash, put -- before it.")
	}
	if cmd != nil {
		fmt.Fprintf(to, "\nusage: %s\nMore: %s %s --help\n", s.synopsis(cmd), s.name(), cmd.name)
	} else {
		fmt.Fprintf(to, "\nMore: %s --help\n", s.name())
	}
	_ = s.out.Flush()
	if name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -"); unknown {
		s.hintAtFlag(cmd, name)
	}
	return statusUsage
}

func (s *session) name() string {
	if s.etcdctl {
		return "etcdctl"
	}
	return "pando"
}

// isEndless reports whether Ctrl-C is the normal end of a command with these flags. etcd's client
// takes it for success even without --forever.
func (s *session) isEndless(cmd *command, f *flags) bool {
	if once := f.Lookup("once"); once != nil {
		return cmd.endless && once.Value.String() == "false"
	}
	if forever := f.Lookup("forever"); forever != nil && !s.etcdctl {
		return cmd.endless && forever.Value.String() == "true"
	}
	return cmd.endless
}

// interrupted is the exit status after a signal.
func (s *session) interrupted(cause error, endless bool) int {
	var by *interrupt
	if !errors.As(cause, &by) {
		return statusRefused
	}
	if endless && by.signal == syscall.SIGINT {
		return statusOK
	}
	return statusSignal + int(by.signal)
}

package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// run finds the command that a line names, and runs it.
func run(ctx context.Context, s *session.Session, args []string) int {
	global, all := s.DefineFlags(), commandsOf(s.Console)
	wrongVariable := s.TimeoutsFromEnv(global)
	if err := global.Parse(all.commandFirst(args)); err != nil {
		return wrongUsage(s.Console, nil, err)
	}
	words := global.Args()
	if len(words) > 1 && words[0] == "help" && all.begins(words[1]) {
		words, s.Help = words[1:], true
	}
	cmd, args := all.resolve(words)
	switch {
	case cmd == nil:
		return withoutCommand(s, global, words)
	case wrongVariable != nil && !cmd.local: // a health check must not depend on the client's variables
		return wrongUsage(s.Console, nil, wrongVariable)
	}
	return cmd.run(ctx, s, global, args)
}

// run reads the flags that follow the command's name, carries the command out, and prints why it failed.
func (c *command) run(ctx context.Context, s *session.Session, global *flags.Set, args []string) int {
	line := commandLine{cmd: c, before: global, after: flags.New(c.name)}
	do := c.define(line.after)
	line.after.Inherit(global)
	if err := line.checkAlias(); err != nil && !s.Help {
		return report(ctx, s, c, false, err)
	}
	err := line.parse(args)
	switch {
	case err != nil:
		return wrongUsage(s.Console, c, err)
	case s.Help:
		explain(s.Console, c)
		return report(ctx, s, c, false, s.Flush())
	case s.V3 && !c.v3 && !c.common.afterAlias:
		return wrongUsage(s.Console, c, whyNoV3(c))
	case !s.Etcdctl && s.Format.Check() != nil:
		return wrongUsage(s.Console, c, s.Format.Check())
	case s.Etcdctl && !c.hasFormatsInEtcdctl():
		s.Format = console.Simple
	}
	global.Visit(s.NoteFlag)
	line.after.Visit(s.NoteFlag)
	if err := line.check(s); err != nil {
		s.Format.Fail(s.Err, exit.Prefix, console.Failure{Error: err.Error(), Advice: []string{"usage: " + synopsis(s.Console, c)}})
		return cmp.Or(c.usageStatus, exit.StatusUsage)
	}
	limited, cancel := s.Begin(ctx, c.name, c.long)
	defer cancel()
	err = do(limited, s, append(line.words, line.serverFlags...))
	if err == flag.ErrHelp { // the command has nothing to do without arguments
		explain(s.Console, c)
		err = nil
	}
	return report(ctx, s, c, isEndless(s.Console, c, line.after), cmp.Or(err, s.Flush()))
}

// wrongUsage says what is wrong with the flags. etcd's client writes that to standard output.
func wrongUsage(con *console.Console, cmd *command, err error) int {
	status := exit.StatusUsage
	if cmd != nil && cmd.local {
		status = cmd.usageStatus
	}
	if con.JSON() && !con.Etcdctl {
		con.Format.Fail(con.Err, "", console.Failure{Error: err.Error()})
		return status
	}
	var to io.Writer = con.Err
	if con.Etcdctl {
		to = con.Out
	}
	fmt.Fprintf(to, "Incorrect Usage: %v\n", err)
	if cmd != nil && !con.Etcdctl && strings.Contains(cmd.words, "VALUE") {
		fmt.Fprintln(to, "If a value begins with a dash, put -- before it.")
	}
	if cmd != nil {
		fmt.Fprintf(to, "\nusage: %s\nMore: %s %s --help\n", synopsis(con, cmd), con.Program(), cmd.name)
	} else {
		fmt.Fprintf(to, "\nMore: %s --help\n", con.Program())
	}
	_ = con.Out.Flush()
	if name, unknown := strings.CutPrefix(err.Error(), "flag provided but not defined: -"); unknown {
		hintAtFlag(con, cmd, name)
	}
	return status
}

// whyNoV3 refuses --v3 for a command that does not take it.
func whyNoV3(cmd *command) error {
	switch {
	case strings.HasSuffix(cmd.name, "dir") || cmd.name == "prune":
		return errors.New("--v3: the v3 API has no directories, only keys with slashes in them")
	case cmd.name == "lock" || cmd.name == "elect":
		return fmt.Errorf("--v3: for the v3 API use ETCDCTL_API=3 etcdctl %s", cmd.name)
	}
	return fmt.Errorf("--v3: %s is not about the keys or users of one API; omit the flag", cmd.name)
}

// isEndless reports whether Ctrl-C is the normal end of a command with these flags. etcd's client
// takes it for success even without --forever.
func isEndless(con *console.Console, cmd *command, f *flags.Set) bool {
	if once := f.Lookup("once"); once != nil {
		return cmd.endless && once.Value.String() == "false"
	}
	if forever := f.Lookup("forever"); forever != nil && !con.Etcdctl {
		return cmd.endless && forever.Value.String() == "true"
	}
	return cmd.endless
}

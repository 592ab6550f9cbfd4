package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// run finds the command, reads its flags, carries it out, and prints why it failed.
func run(ctx context.Context, s *session.Session, args []string) int {
	global := s.DefineFlags()
	if err := cmp.Or(s.TimeoutsFromEnv(global), global.Parse(args)); err != nil {
		return wrongUsage(s.Console, nil, err)
	}
	words := global.Args()
	if len(words) > 1 && words[0] == "help" && isCommand(words[1:]) {
		words, s.Help = words[1:], true
	}
	if len(words) > 0 && group(words[0]) != nil { // member --debug list
		if err := global.Parse(words[1:]); err != nil {
			return wrongUsage(s.Console, nil, err)
		}
		words = append(words[:1:1], global.Args()...)
	}
	cmd := find(words)
	if len(words) > 0 && words[0] == healthCommand.name && !s.Etcdctl {
		cmd = healthCommand
	}
	if cmd == nil || lacks(s.Console, cmd.name) {
		return withoutCommand(s, words)
	}
	f := flags.New(cmd.name)
	do := cmd.define(f)
	f.Inherit(global)
	words, err := f.ParseWords(words[strings.Count(cmd.name, " ")+1:], cmd.rest)
	switch {
	case err != nil:
		return wrongUsage(s.Console, cmd, err)
	case s.Help:
		explain(s.Console, cmd, f)
		return report(ctx, s, cmd, false, s.Flush())
	case s.V3 && !cmd.v3:
		return wrongUsage(s.Console, cmd, whyNoV3(cmd))
	case !s.Etcdctl && s.Format.Check() != nil:
		return wrongUsage(s.Console, cmd, s.Format.Check())
	case s.Etcdctl && !cmd.hasFormatsInEtcdctl():
		s.Format = console.Simple
	}
	global.Visit(s.NoteFlag)
	f.Visit(s.NoteFlag)
	line := commandLine{cmd: cmd, before: global, after: f, words: words}
	if err := line.check(s); err != nil {
		usage := "usage: " + synopsis(s.Console, cmd)
		s.Format.Fail(s.Err, exit.Prefix, console.Failure{Error: err.Error(), Advice: []string{usage}})
		return cmp.Or(cmd.usageStatus, exit.StatusUsage)
	}
	limited, cancel := s.Begin(ctx, cmd.name, cmd.long)
	defer cancel()
	err = do(limited, s, words)
	if flushed := s.Flush(); err == nil {
		err = flushed
	}
	return report(ctx, s, cmd, isEndless(s.Console, cmd, f), err)
}

// lacks reports whether a command is unknown under the program's name. To etcdctl, this one is v3's.
func lacks(con *console.Console, command string) bool { return con.Etcdctl && command == "auth status" }

// wrongUsage says what is wrong with the flags. etcd's client writes that to standard output.
func wrongUsage(con *console.Console, cmd *command, err error) int {
	if con.JSON() && !con.Etcdctl {
		con.Format.Fail(con.Err, "", console.Failure{Error: err.Error()})
		return exit.StatusUsage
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
	return exit.StatusUsage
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

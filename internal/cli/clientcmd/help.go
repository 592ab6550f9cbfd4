package clientcmd

import (
	"flag"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"

	"pando/config"
	"pando/config/flaghelp"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// synopsis is how a command is called.
func synopsis(con *console.Console, c *command) string {
	return strings.TrimRight(con.Program()+" "+c.name+" [flags] "+c.words, " ")
}

// explain answers COMMAND --help.
func explain(con *console.Console, c *command, f *flags.Set) {
	fmt.Fprintf(con.Out, "%s: %s\n\nusage: %s\n", c.name, c.about, synopsis(con, c))
	if c.example != "" {
		fmt.Fprintf(con.Out, "\nExamples:\n  %s\n", strings.ReplaceAll(c.example, "\n", "\n  "))
	}
	global := session.GlobalFlags()
	own, common := &strings.Builder{}, &strings.Builder{}
	f.VisitAll(func(fl *flag.Flag) {
		if !offers(con, c, fl) {
			return
		}
		to := own
		if g := global.Lookup(fl.Name); g != nil && g.Usage == fl.Usage && (fl.Name != "v3" || con.Etcdctl) {
			to = common
		}
		to.WriteString(flaghelp.Entry(fl, f.Short[fl.Name]+global.Short[fl.Name]))
	})
	if own.Len() > 0 {
		fmt.Fprintf(con.Out, "\nFlags:\n%s", own)
	}
	fmt.Fprintf(con.Out, "\nFlags of every command:\n%s", common)
}

// flagsOf returns the flags of a command, which may be nil, together with the global flags.
func flagsOf(cmd *command, global *flags.Set) *flags.Set {
	f := flags.New("")
	if cmd != nil {
		cmd.define(f)
	}
	f.Inherit(global)
	return f
}

// offers reports whether help and completion show a flag for a command, which may be nil. Other names
// of a flag have no text of their own.
func offers(con *console.Console, c *command, fl *flag.Flag) bool {
	if c == nil || con.Etcdctl {
		return fl.Usage != ""
	}
	return fl.Usage != "" && fl.Name != "version" && (fl.Name != "v3" || c.v3)
}

// listCommands lists commands.
func listCommands(con *console.Console, to io.Writer, list []*command) {
	fmt.Fprintf(to, "usage: %s [flags] COMMAND [flags] ...\n\n", con.Program())
	for _, c := range list {
		if !c.isForShells() && !lacks(con, c.name) {
			fmt.Fprintf(to, "  %-16s %s\n", c.name, c.about)
		}
	}
	fmt.Fprintf(to, "\n%s COMMAND --help explains a command.\n", con.Program())
}

// group returns the commands of two words that begin with this one.
func group(word string) (found []*command) {
	for _, c := range commands() {
		if strings.HasPrefix(c.name, word+" ") {
			found = append(found, c)
		}
	}
	return found
}

// withoutCommand answers a command line that names no command.
func withoutCommand(s *session.Session, words []string) int {
	switch {
	case s.Version, len(words) > 0 && words[0] == "version":
		version := config.Version
		if s.Etcdctl {
			version = config.EtcdVersion
		}
		fmt.Fprintf(s.Out, "%s version %s\n", s.Program(), version)
	case len(words) > 0 && group(words[0]) != nil:
		if len(words) > 1 && words[1] != "help" {
			fmt.Fprintf(s.Err, "%s: unknown command %q\n", s.Program(), words[0]+" "+words[1])
			referToV3(s.Console, words[0]+" "+words[1])
			listCommands(s.Console, s.Err, group(words[0]))
			return exit.StatusUsage
		}
		listCommands(s.Console, s.Out, group(words[0]))
	case len(words) == 0, s.Help && !slices.Contains(onlyInV3, words[0]), words[0] == "help":
		if s.Etcdctl {
			listCommands(s.Console, s.Out, commands())
			fmt.Fprintln(s.Out, "These are the commands of the v2 API. Set ETCDCTL_API=3 for those of the v3 API.")
		} else {
			ListTasks(s.Out, Commands)
		}
	default:
		advice := ""
		near := slices.DeleteFunc(nearest(words[0]), func(quoted string) bool {
			return lacks(s.Console, strings.Trim(quoted, `"`))
		})
		if len(near) > 0 && !slices.Contains(onlyInV3, words[0]) {
			advice = ", did you mean " + strings.Join(near, " or ") + "?"
		}
		fmt.Fprintf(s.Err, "%s: unknown command %q%s\n", s.Program(), words[0], advice)
		referToV3(s.Console, words[0])
		fmt.Fprintf(s.Err, "More: %s --help\n", s.Program())
		return exit.StatusUsage
	}
	if s.Flush() != nil {
		return exit.StatusUsage
	}
	return exit.StatusOK
}

// onlyInV3 are the commands and flags by which a line that was written for etcd's v3 client is
// recognized.
var onlyInV3 = []string{
	"put", "del", "txn", "compaction", "compact", "alarm", "defrag", "endpoint", "move-leader", "lease",
	"snapshot", "make-mirror", "check", "downgrade", "options",
	"member promote", "auth status", "user delete", "user grant-role", "user revoke-role",
	"role delete", "role grant-permission", "role revoke-permission",
	"--write-out", "--w", "--hex", "--user", "--password", "--auth-jwt-token", "--command-timeout",
	"--dial-timeout", "--keepalive-time", "--keepalive-timeout", "--insecure-transport",
	"--insecure-skip-tls-verify", "--discovery-srv-name", "--d", "--max-request-bytes", "--max-recv-bytes",
	"--prefix", "--from-key", "--keys-only", "--count-only", "--print-value-only", "--rev", "--limit",
	"--order", "--sort-by", "--consistency", "--min-mod-rev", "--max-mod-rev", "--min-create-rev",
	"--max-create-rev", "--prev-kv", "--progress-notify", "--interactive", "--i", "--peer-urls",
	"--learner", "--new-user-password", "--no-password", "--detail",
}

// counterparts are pando's names for flags of etcd's v3 client.
var counterparts = map[string]struct{ flag, advice string }{
	"user":            {"username", "Use --username NAME:PASSWORD."},
	"password":        {"username", "Use --username NAME:PASSWORD, or --password-file."},
	"prefix":          {"recursive", "Use -r for all keys in a directory."},
	"w":               {"output", "Use -o with simple, extended or json."},
	"write-out":       {"output", "Use -o with simple, extended or json."},
	"command-timeout": {"total-timeout", "Use --total-timeout."},
	"dial-timeout":    {"timeout", "Use --timeout before the command."},
}

// hintAtFlag says what to use in place of an unknown flag. cmd is nil for a flag before the command.
// A line for etcdctl with such a flag was written for v3's keys, so it has to go to the v3 client.
func hintAtFlag(con *console.Console, cmd *command, unknown string) {
	f := flagsOf(cmd, session.GlobalFlags())
	counterpart := counterparts[unknown]
	if con.Etcdctl || f.Lookup(counterpart.flag) == nil {
		referToV3(con, "--"+unknown)
		return
	}
	fmt.Fprintln(con.Err, counterpart.advice)
}

// referToV3 says how to get the v3 client, if it has the command or flag that was refused.
func referToV3(con *console.Console, refused string) {
	if !slices.Contains(onlyInV3, refused) {
		return
	}
	how := "set ETCDCTL_API=3"
	if !con.Etcdctl {
		how = "call this program by the name etcdctl, with ETCDCTL_API=3"
	}
	if len(refused) == len("--w") && strings.HasPrefix(refused, "--") {
		refused = refused[1:]
	}
	fmt.Fprintf(con.Err, "%q belongs to the client of the v3 API: %s\n", refused, how)
}

// nearest returns the commands that somebody may have meant: `auth` alone is the beginning of two.
func nearest(word string) (found []string) {
	least := 1 + max(1, min(3, len(word)/3))
	Commands(func(name, _, _ string) {
		first, _, _ := strings.Cut(name, " ")
		switch d := config.Distance(strings.ToLower(word), first); {
		case d < least:
			least, found = d, []string{strconv.Quote(name)}
		case d == least && found != nil:
			found = append(found, strconv.Quote(name))
		}
	})
	return found
}

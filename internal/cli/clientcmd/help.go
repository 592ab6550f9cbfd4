package clientcmd

import (
	"fmt"
	"io"
	"slices"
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
func explain(con *console.Console, c *command) {
	if c.isServer() {
		explainServer(con)
		return
	}
	fmt.Fprintf(con.Out, "%s: %s\nusage: %s\n", c.name, c.about, synopsis(con, c))
	if c.orFlags != "" {
		fmt.Fprintf(con.Out, "       %s %s %s\n", con.Program(), c.name, c.orFlags)
	}
	for _, below := range commandsOf(con).group(c.name) {
		fmt.Fprintf(con.Out, "       %s\n", synopsis(con, below))
	}
	if c.more != "" {
		fmt.Fprintf(con.Out, "\n%s\n", strings.TrimSpace(c.more))
	}
	own, common := offeredFlags(c)
	listFlags(con.Out, "Flags", own)
	if c.example != "" {
		fmt.Fprintf(con.Out, "\nExamples:\n  %s\n", strings.ReplaceAll(c.example, "\n", "\n  "))
	}
	if c.serverFlags {
		fmt.Fprintln(con.Out, "\nThe server's flags: see 'pando help flags'.")
	}
	if con.Etcdctl { // which has no page for them
		listFlags(con.Out, "Common flags", common)
	} else {
		nameFlags(con.Out, common)
	}
}

// listFlags explains flags under a heading.
func listFlags(to io.Writer, heading string, list []offeredFlag) {
	if len(list) > 0 {
		fmt.Fprintf(to, "\n%s:\n", heading)
	}
	for _, fl := range list {
		fmt.Fprint(to, flaghelp.Entry(fl.Flag, fl.short))
	}
}

// nameFlags names the common flags that a command takes, and says where they are explained. With -o
// and -u for their long names, all of them fit into two lines.
func nameFlags(to io.Writer, common []offeredFlag) {
	var names []string
	for _, fl := range common {
		switch fl.short {
		case "h":
		case "o", "u":
			names = append(names, "-"+fl.short)
		default:
			names = append(names, "--"+fl.Name)
		}
	}
	if len(names) > 0 {
		fmt.Fprint(to, "\nCommon flags, which 'pando help common' explains:\n", flaghelp.Wrap(names, "  ", 80))
	}
}

// listCommands lists commands.
func listCommands(con *console.Console, to io.Writer, list table) {
	fmt.Fprintf(to, "usage: %s [flags] COMMAND [flags] ...\n\n", con.Program())
	for _, c := range list.listed() {
		fmt.Fprintf(to, "  %-16s %s\n", c.name, c.about)
	}
	fmt.Fprintf(to, "\n%s COMMAND --help explains a command.\n", con.Program())
}

// withoutCommand answers a command line that names no command.
func withoutCommand(s *session.Session, global *flags.Set, words []string) int {
	all, first := commandsOf(s.Console), ""
	if len(words) > 0 {
		first = words[0]
	}
	group := all.group(first)
	if len(group) > 0 {
		if err := global.Parse(words[1:]); err != nil {
			return wrongUsage(s.Console, nil, err)
		}
	}
	switch {
	case s.Etcdctl && (s.Version || first == "version"):
		fmt.Fprintln(s.Out, "etcdctl version", config.EtcdVersion)
	case s.Version:
		fmt.Fprintln(s.Out, "pando version", config.Version)
	case len(group) > 0 && global.NArg() > 0 && global.Arg(0) != "help":
		name := first + " " + global.Arg(0)
		fmt.Fprintf(s.Err, "%s: unknown command %q\n", s.Program(), name)
		referToV3(s.Console, name)
		listCommands(s.Console, s.Err, group)
		return exit.StatusUsage
	case len(group) > 0:
		listCommands(s.Console, s.Out, group)
	case s.Etcdctl && (len(words) == 0 || first == "help" || (s.Help && !slices.Contains(onlyInV3, first))):
		listCommands(s.Console, s.Out, all)
		fmt.Fprintln(s.Out, "These are the commands of the v2 API. Set ETCDCTL_API=3 for those of the v3 API.")
	default:
		refuseUnknown(s.Console, first)
		return exit.StatusUsage
	}
	if s.Flush() != nil {
		return exit.StatusUsage
	}
	return exit.StatusOK
}

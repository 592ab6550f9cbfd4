package clientcmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"runtime"
	"strings"

	"pando/config"
	"pando/internal/cli/console"
	"pando/internal/cli/exit"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
	"pando/internal/network/etcdversion"
)

// This file has the texts about the program as a whole.

// usualServerFlags follows the commands in `pando help`. Both fit two screens of 24 lines by 80 columns.
const usualServerFlags = `One server:
  --data-dir DIR                 where the data is (NAME.etcd)
  --name NAME                    this member's name
  --listen-client-urls URLS      where clients connect (localhost:2379, :4001)
  --advertise-client-urls URLS   the URLs that clients are told
  --backup-dir DIR               write a backup there every hour
  --config-file FILE             read settings from a YAML file
  --log-level LEVEL              debug, info, warn or error

A secure cluster, with its own certificates:
  --init                         on the first machine
  --join TOKEN                   on each of the others

A cluster with etcd's flags:
  --listen-peer-urls URLS        where other members connect
  --initial-advertise-peer-urls URLS
                                 the URLs that other members are told
  --initial-cluster NAME=URL,... the first members
  --initial-cluster-state STATE  new, or existing to join a running cluster

TLS with your certificates:
  --cert-file FILE               the certificate that clients are shown
  --key-file FILE                its key
  --trusted-ca-file FILE         the CAs that clients are checked against
  --client-cert-auth             require a certificate from clients

A flag can also be a variable: --data-dir is PANDO_DATA_DIR or ETCD_DATA_DIR.
'pando help flags' lists every flag, as 'pando --help' does.
`

// help is `pando help` without the name of a command, which run has dealt with.
func help(_ context.Context, s *session.Session, words []string) error {
	if len(words) == 0 {
		usage(s.Out)
		fmt.Fprint(s.Out, usualServerFlags)
		return nil
	}
	switch words[0] {
	case "commands", "client":
		listTasks(s.Out)
	case "common":
		fmt.Fprintln(s.Out, "These flags may stand before or after a command. Its help says which it takes.")
		_, common := offeredFlags(nil)
		listFlags(s.Out, "Common flags", common)
	case "flags", "settings", "all":
		explainServer(s.Console)
	default:
		refuseUnknown(s.Console, words[0])
		return &exit.Error{Status: exit.StatusUsage}
	}
	return nil
}

// explainServer prints what `pando --help` prints.
func explainServer(con *console.Console) {
	_, asked := config.Parse([]string{"--help"})
	RefuseServer(con.Out, con.Err, nil, asked)
}

// RefuseServer prints why the server does not start with its flags, or the help that they ask for. It
// returns the exit status.
func RefuseServer(out, errOut io.Writer, args []string, err error) int {
	refusal, ok := errors.AsType[*config.ExitError](err)
	if !ok {
		fmt.Fprintln(errOut, err)
		return exit.StatusUsage
	}
	if refusal.Usage {
		usage(out)
	}
	fmt.Fprint(out, refusal.Stdout)
	fmt.Fprint(errOut, refusal.Stderr)
	if refusal.Code != exit.StatusBadLine || len(args) == 0 {
		return refusal.Code
	}
	if c := commands().named(flags.Name(args[0])); c != nil && !config.IsFlag(c.name) { // as in --bench
		fmt.Fprintln(errOut, didYouMean(c.name))
	}
	return refusal.Code
}

// usage says how the program is called, and names all commands.
func usage(to io.Writer) {
	fmt.Fprint(to, `usage: pando [flags]             start a server
       pando COMMAND [flags]     such as: pando set /greeting hello

Commands:
`)
	summarizeTasks(to)
	fmt.Fprint(to, "\n'pando help commands' says what each does; 'pando help COMMAND' explains one.\n\n")
}

// version is `pando version`. Scripts for etcd read `pando --version`, which begins as etcd's does.
func version(_ context.Context, s *session.Session, _ []string) error {
	if s.HasClientFlags() && !s.JSON() { // as under an alias that stands in for etcdctl
		return s.ShowLine(nil, "pando version "+config.Version)
	}
	report := console.Object{
		"version": config.Version, "commit": config.Commit(),
		"go": runtime.Version(), "os": runtime.GOOS, "arch": runtime.GOARCH,
	}
	text := fmt.Sprintf("Pando %s\n%-8s%s\n%-8s%s, %s/%s\n\n%s", config.Version,
		"commit", cmp.Or(config.Commit(), "not known"), "built", runtime.Version(), runtime.GOOS, runtime.GOARCH,
		strings.TrimSpace(etcdversion.Compatible))
	return s.ShowLine(report, text)
}

package clientcmd

import (
	"context"
	"errors"
	"fmt"
	"io"

	"pando/config"
	"pando/internal/cli/exit"
	"pando/internal/cli/session"
)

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
		Usage(s.Out)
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
		explainServer(s.Out)
	default:
		refuseUnknown(s.Console, words[0])
		return &exit.Error{Status: exit.StatusUsage}
	}
	return nil
}

// explainServer prints what `pando --help` prints.
func explainServer(to io.Writer) {
	Usage(to)
	_, err := config.Parse([]string{"--help"})
	if answer, ok := errors.AsType[*config.ExitError](err); ok {
		fmt.Fprint(to, answer.Stdout)
	}
}

// Usage says how the program is called, and names all commands.
func Usage(to io.Writer) {
	fmt.Fprint(to, `usage: pando [flags]             start a server
       pando COMMAND [flags]     such as: pando set /greeting hello

Commands:
`)
	summarizeTasks(to)
	fmt.Fprint(to, "\n'pando help commands' says what each does; 'pando help COMMAND' explains one.\n\n")
}

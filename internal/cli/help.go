package cli

import (
	"fmt"
	"slices"
	"strings"

	"pando/internal/cli/clientcmd"
)

// commonFlags follows the commands in `pando help`. Both fit two screens of 24 lines by 80 columns.
const commonFlags = `One server:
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

// help explains the command that is named, or lists the commands and the common flags.
func help(p *program, args []string) int {
	switch {
	case len(args) == 0:
		p.usage()
		fmt.Fprint(p.out, commonFlags)
		return 0
	case strings.HasPrefix(args[0], "-"), slices.Contains([]string{"flags", "settings", "all"}, args[0]):
		return serve(p, []string{"--help"})
	case clientcmd.Wants(args):
		return clientcmd.Main(p.name, append(args, "--help"))
	case args[0] == "commands", args[0] == "client":
		clientcmd.ListTasks(p.out, allCommands)
		return 0
	}
	c := find(args[0])
	switch {
	case c == nil:
		return p.unknownCommand(args[0])
	case c.name == "help":
		return help(p, nil)
	}
	return c.call(p, []string{"--help"})
}

// allCommands is clientcmd.Commands with the commands of this package.
func allCommands(show func(name, args, about string)) {
	clientcmd.Commands(show)
	for _, c := range commands() {
		show(c.name, "", c.summary)
	}
}

// usage names all commands.
func (p *program) usage() {
	fmt.Fprint(p.out, `usage: pando [flags]             start a server
       pando COMMAND [flags]     such as: pando set /greeting hello

Commands:
`)
	clientcmd.SummarizeTasks(p.out, allCommands)
	fmt.Fprint(p.out, "\n'pando help commands' says what each does; 'pando help COMMAND' explains one.\n\n")
}

package command

import (
	"fmt"
	"slices"
	"strings"

	"pando/ctl"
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
	case ctl.Wants(args):
		return ctl.Main(p.name, append(args, "--help"))
	case args[0] == "client":
		return ctl.Main(p.name, []string{"help"})
	}
	c := find(args[0])
	switch {
	case c == nil:
		fmt.Fprintf(p.errOut, "pando help: there is no command %q. See 'pando help'.\n", args[0])
		suggest(p.errOut, args[0])
		return 1
	case c.name == "help", c.name == "version":
		return help(p, nil)
	}
	return c.run(p, []string{"--help"})
}

// usage lists the commands. Those of the client share a line.
func (p *program) usage() {
	row := func(call, summary string) { fmt.Fprintf(p.out, "  pando %-22s %s\n", call, summary) }
	fmt.Fprintln(p.out, "usage: pando [flags]")
	for _, c := range commands() {
		row(strings.TrimRight(c.name+" "+c.args, " "), c.summary)
	}
	row("get|set|ls|watch ...", "work with keys and members: `pando help client`")
	fmt.Fprintln(p.out)
}

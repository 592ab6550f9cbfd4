// Package command is the program as it is typed at a shell: the server, and the sub-commands beside it.
//
// Main finds the sub-command in one table, from which the help is made, or leaves it to the client (package ctl), which has a
// table of its own. Whatever is in neither is taken for the server's flags, as etcd takes them.
package command

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"

	"pando/config"
	"pando/ctl"
	"pando/internal/cli/etcdctl3"
)

// program is what a sub-command may use of the process.
type program struct {
	out, errOut io.Writer
	name        string // as it was called
}

// command is a row of the table of sub-commands.
type command struct {
	name    string
	also    []string // other words that are understood
	args    string   // what follows the name, for the help
	summary string
	// run gets what follows the name. It prints what `--help` asks for to out and returns the exit code.
	run func(p *program, args []string) int
}

// commands is the table, in the order of the help.
func commands() []command {
	return []command{
		{"serve", []string{"server", "start", "run"}, "[flags]", "start a member; `pando [flags]` is the same", serve},
		{"token", []string{"tokens"}, "[list|revoke ID]", "after --init: print a token for --join", runToken},
		{"env", nil, "", "after --init: print root's variables for clients", runEnv},
		{"cert", []string{"certs"}, "NAME --out DIR", "after --init: make a program's certificate", runCert},
		{"local", nil, "[flags]", "try a cluster of three on this machine", runLocal},
		{"bench", nil, "WORKLOAD [flags]", "put load on a server and measure it", runBench},
		{"health", nil, "[flags]", "check the server that has these flags", runHealth},
		{"version", nil, "", "print the version, and the etcd that it matches", runVersion},
		{"help", nil, "[COMMAND|flags]", "explain a command, or all of the server's flags", help},
	}
}

// find returns the command that a word names; nil if there is none.
func find(word string) *command {
	word = strings.ToLower(word)
	for _, c := range commands() {
		if word == c.name || slices.Contains(c.also, word) {
			return &c
		}
	}
	return nil
}

// Main runs what a command line asks for, which begins with the program's name, and returns the exit code.
func Main(argv []string) int {
	p := &program{out: os.Stdout, errOut: os.Stderr, name: argv[0]}
	args := argv[1:]
	if ctl.CalledEtcdctl(p.name) {
		return etcdctl(p, args)
	}
	if ctl.Wants(args) {
		return ctl.Main(p.name, args)
	}
	if len(args) == 0 {
		return serve(p, nil)
	}
	args = commandFirst(args)
	word := args[0]
	if c := find(word); c != nil {
		return c.run(p, args[1:])
	}
	code := serve(p, args)
	if isFlag := strings.HasPrefix(word, "-"); !isFlag || code == badFlag && find(strings.TrimLeft(word, "-")) != nil {
		suggest(p.errOut, word)
	}
	return code
}

// etcdctl runs the client of the API that ETCDCTL_API names; without it, that of v2.
func etcdctl(p *program, args []string) int {
	switch v3, err := etcdctl3.Wanted(); {
	case err != nil:
		fmt.Fprintln(p.errOut, err)
		return 1
	case v3:
		return etcdctl3.Main()
	}
	return ctl.Main(p.name, args)
}

// badFlag is the exit code for a flag that is unknown or cannot be read; everything else that is refused ends with 1.
const badFlag = 2

// refuse prints what an error of config.Parse has to say and returns the exit code.
func (p *program) refuse(err error) int {
	var exit *config.ExitError
	if !errors.As(err, &exit) {
		fmt.Fprintln(p.errOut, err)
		return 1
	}
	if exit.Usage {
		p.usage()
	}
	fmt.Fprint(p.out, exit.Stdout)
	fmt.Fprint(p.errOut, exit.Stderr)
	return exit.Code
}

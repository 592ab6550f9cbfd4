// Package cli is the command line: it decides what the words after `pando` mean, and runs that.
//
// Main looks for a command in its own table, which has `serve` and the other commands that are no
// clients of the keys. It leaves the client's commands to package clientcmd, which has a table too.
// Words that are in neither table are the server's flags, as in etcd.
package cli

import (
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"golang.org/x/term"

	"pando/config"
	"pando/internal/cli/clientcmd"
	"pando/internal/cli/console"
	"pando/internal/cli/etcdctl3"
	"pando/internal/network/endpoint"
)

// program is what a sub-command may use of the process.
type program struct {
	out, errOut io.Writer
	name        string // as it was called
	format      console.Format
}

// command is a row of the table of sub-commands.
type command struct {
	name    string
	also    []string // other words that are understood
	summary string
	data    bool // it prints data, and so takes --output
	// run gets what follows the name. It prints what `--help` asks for to out and returns the exit code.
	run func(p *program, args []string) int
}

// commands is the table. Package clientcmd has the order of the help.
func commands() []command {
	return []command{
		{"serve", []string{"server", "start", "run"}, "start a member; `pando [flags]` is the same", false, serve},
		{"token", []string{"tokens"}, "after --init: print, list or revoke tokens for --join", true, runToken},
		{"env", nil, "after --init: print root's variables for clients", true, runEnv},
		{"cert", []string{"certs"}, "after --init: make, list or revoke programs' certificates", true, runCert},
		{"local", nil, "try a cluster of three on this machine", false, runLocal},
		{"bench", nil, "put load on a server and measure it", true, runBench},
		{"health", nil, "check the server on this machine, or at --endpoints", true, runHealth},
		{"version", nil, "print the version, and the etcd that it matches", true, runVersion},
		{"help", nil, "explain a command, or list all commands or flags", false, help},
	}
}

// call runs the command, and completes its help.
func (c *command) call(p *program, args []string) int {
	code := c.run(p, args)
	if c.data && code == 0 && len(args) > 0 && isHelpFlag(args[0]) {
		fmt.Fprintln(p.out, "\nWith -o json, it prints JSON.")
	}
	return code
}

func isHelpFlag(word string) bool { return word == "-h" || word == "-help" || word == "--help" }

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
	if clientcmd.CalledEtcdctl(p.name) {
		return etcdctl(p, args)
	}
	if len(args) > 0 && isProgram(args[0]) {
		os.Args = args // the v3 client reads its command line there
		return Main(args)
	}
	if code, handled := p.afterClientFlags(args); handled {
		return code
	}
	if clientcmd.Wants(args) {
		return p.runClient(args)
	}
	if len(args) == 0 {
		return serve(p, nil)
	}
	// To etcd, -v is a flag of the server without an effect, which a service may still have.
	if slices.Equal(args, []string{"-v"}) && term.IsTerminal(int(os.Stdout.Fd())) && !p.calledEtcd() {
		return runVersion(p, nil)
	}
	return p.dispatch(args)
}

// isProgram reports whether a word names a program of the container image. etcd's image has no entry
// point, so a command that was written for that image begins with such a word.
func isProgram(word string) bool {
	return slices.Contains([]string{"etcd", "etcdctl", "pando"}, strings.TrimPrefix(word, "/usr/local/bin/"))
}

// runClient leaves a command line to package clientcmd, which prints the version only as text.
func (p *program) runClient(args []string) int {
	p.format, _ = console.CutFormat(args)
	if p.format == console.JSON && clientcmd.AsksVersion(args) {
		return runVersion(p, nil)
	}
	return clientcmd.Main(p.name, args)
}

// dispatch runs a command of the table, or else the server.
func (p *program) dispatch(args []string) int {
	format, rest := console.CutFormat(args)
	rest = commandFirst(rest)
	if len(rest) > 0 {
		if c := find(rest[0]); c != nil && c.data {
			if err := format.Check(); err != nil {
				return p.fail(c.name, badFlag, err)
			}
			p.format = format
			return c.call(p, rest[1:])
		}
	}
	word := args[0]
	if c := find(word); c != nil {
		return c.call(p, args[1:])
	}
	if word != "" && !strings.HasPrefix(word, "-") && !p.calledEtcd() {
		return p.unknownCommand(word)
	}
	code := serve(p, args)
	if c := find(strings.TrimLeft(word, "-")); c != nil && code == badFlag {
		fmt.Fprintln(p.errOut, didYouMean(c.name))
	}
	return code
}

func (p *program) calledEtcd() bool { return strings.HasPrefix(filepath.Base(p.name), "etcd") }

// fail prints why a command has failed, and returns the exit code.
func (p *program) fail(command string, code int, err error) int {
	failed := console.Failure{Error: config.Redacted(err.Error()), UnknownOutcome: errors.Is(err, endpoint.ErrInDoubt)}
	if code == badFlag {
		failed.Advice = []string{"See 'pando " + command + " --help'."}
	}
	p.format.Fail(p.errOut, "pando "+command+": ", failed)
	return code
}

// etcdctl runs the client of the API that ETCDCTL_API or the command names, and by default the v2 client.
func etcdctl(p *program, args []string) int {
	switch v3, err := etcdctl3.Wanted(); {
	case err != nil:
		fmt.Fprintln(p.errOut, err)
		return 1
	case v3:
		return etcdctl3.Main()
	case etcdctl3.Implied(args):
		return etcdctl3.MainImplied()
	}
	return clientcmd.Main(p.name, args)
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

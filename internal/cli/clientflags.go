package cli

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"pando/internal/cli/console"
	"pando/internal/cli/flags"
	"pando/internal/cli/session"
)

// This file says what the client's flags and variables mean to the commands of this package.

// afterClientFlags runs a command of this package's table that follows flags of the client, as it
// does under an alias that includes --endpoints. It handles no other command line, and never starts
// a server.
func (p *program) afterClientFlags(args []string) (code int, handled bool) {
	format, words := console.CutFormat(args) // both tables have this flag
	global := session.GlobalFlags()
	if global.Parse(words) != nil || global.NFlag() == 0 {
		return 0, false
	}
	isSet := func(name string) bool { return global.Lookup(name).Value.String() == "true" }
	c := find(global.Arg(0))
	if c == nil || isSet("help") || isSet("version") {
		return 0, false
	}
	before, after := words[:len(words)-global.NArg()], global.Args()[1:]
	switch c.name {
	case "version":
		if len(after) > 0 {
			return runVersion(p, after), true
		}
		return p.runClient(args), true
	case "health":
		return p.runClient(args), true
	case "help":
		return help(p, after), true
	case "bench":
		return p.dispatch(slices.Concat([]string{c.name, "-o", string(format)}, notOutranked(global.Uses, after), after)), true
	}
	p.format = format
	name, _, _ := strings.Cut(before[0], "=") // the value may be a password
	err := fmt.Errorf("%s before a command is a flag of the client. "+
		"This command takes only its own flags, after its name", name)
	return p.fail(c.name, 1, err), true
}

// notOutranked returns the flags from before a command's name that are not given again after it.
func notOutranked(before []flags.Use, after []string) (words []string) {
	for _, use := range before {
		if !hasFlag(after, use.Name) {
			words = append(words, "--"+use.Name+"="+use.Value)
		}
	}
	return words
}

func hasFlag(args []string, name string) bool {
	return slices.ContainsFunc(args, func(word string) bool {
		return strings.HasPrefix(word, "-") && flags.Name(word) == name
	})
}

// noteIgnoredEndpoints says if a variable of the client names none of the addresses that a command
// uses. Obeying the variable would send a container's health check, or a script's load, elsewhere.
func (p *program) noteIgnoredEndpoints(addresses ...string) {
	const note = "note: this command goes to the server on this machine, and ignores "
	switch name := variableForOtherServer(addresses...); name {
	case "":
	case "ETCDCTL_DISCOVERY_SRV":
		fmt.Fprintf(p.errOut, note+"%s. To reach other servers, give --endpoints\n", name)
	default:
		fmt.Fprintf(p.errOut, note+"%s. To use it, add --endpoints \"$%[1]s\"\n", name)
	}
}

// variableForOtherServer returns a variable of the client that names none of the addresses, or "".
func variableForOtherServer(addresses ...string) string {
	bare := strings.NewReplacer("http://", "", "https://", "", "/", "",
		"localhost:", "127.0.0.1:", "0.0.0.0:", "127.0.0.1:").Replace
	for _, name := range []string{
		"PANDO_ENDPOINTS", "PANDO_ENDPOINT", "ETCDCTL_ENDPOINTS", "ETCDCTL_ENDPOINT", "ETCDCTL_PEERS",
		"ETCDCTL_DISCOVERY_SRV",
	} {
		named := strings.FieldsFunc(bare(os.Getenv(name)), func(c rune) bool { return strings.ContainsRune(",; ", c) })
		isNamed := func(address string) bool { return slices.Contains(named, bare(address)) }
		if len(named) > 0 && !slices.ContainsFunc(addresses, isNamed) {
			return name
		}
	}
	return ""
}

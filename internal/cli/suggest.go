package cli

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"pando/config"
	"pando/internal/cli/clientcmd"
)

// elsewhere are words that etcd 3's client and shells have for commands of ours.
var elsewhere = map[string]string{
	"put": "set", "del": "rm", "delete": "rm", "remove": "rm", "keys": "ls", "list": "ls", "status": "health", "endpoint": "health",
	"snapshot": "backup", "save": "backup", "members": "member list",
}

// unknownCommand refuses a word, and says what was probably meant.
func (p *program) unknownCommand(word string) int {
	hint := ""
	_, err := config.Parse([]string{word}) // it knows the flags, and the commands that only etcd has
	if exit, ok := errors.AsType[*config.ExitError](err); ok {
		_, hint, _ = strings.Cut(exit.Stderr, "is not a valid flag")
		hint, _, _ = strings.Cut(hint, " See 'pando --help'")
	}
	if meant := nearest(word); meant != "" && !config.IsFlag(word) {
		hint = ". " + didYouMean(meant)
	}
	fmt.Fprintf(p.errOut, "pando: unknown command %q%s\nSee 'pando help'.\n", config.Redacted(word), hint)
	return 1
}

func didYouMean(command string) string { return "Did you mean 'pando " + command + "'?" }

// nearest returns the command that was probably meant by a word, or "".
func nearest(word string) string {
	word = strings.ToLower(word)
	best, least := "", 1+max(1, min(3, len(word)/3))
	consider := func(name, meant string) {
		if d := config.Distance(word, name); d < least {
			best, least = meant, d
		}
	}
	for _, c := range commands() {
		consider(c.name, c.name)
		for _, other := range c.also {
			consider(other, c.name)
		}
	}
	clientcmd.Commands(func(name, _, _ string) {
		first, _, _ := strings.Cut(name, " ")
		consider(first, first)
	})
	return cmp.Or(elsewhere[word], best)
}

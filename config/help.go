package config

import (
	"flag"
	"fmt"
	"strings"

	"pando/config/flaghelp"
)

const aboutFlags = `Each flag --my-flag can also be given as PANDO_MY_FLAG or, after that,
ETCD_MY_FLAG in the environment, or, after those, as my-flag in the YAML file
that --config-file names. A time is a number of milliseconds or has a unit, as
250ms, 1.5s or 7d; a negative one is never. A size may have a unit, as 8G for
8 GiB. Lists are separated by commas. A default of 0 or false is not shown.
`

// help is the text of --help: every flag with its default, in the groups of flags.go.
func (f *flags) help() string {
	var b strings.Builder
	b.WriteString(aboutFlags)
	for _, g := range f.groups {
		fmt.Fprintf(&b, "\n%s:\n", g.title)
		if g.terse {
			b.WriteString(namesOnly(g.set))
			continue
		}
		g.set.VisitAll(func(fl *flag.Flag) { b.WriteString(flaghelp.Entry(fl, "")) })
	}
	return b.String()
}

// namesOnly lists flags that need no explanation.
func namesOnly(set *flag.FlagSet) string {
	var names []string
	set.VisitAll(func(fl *flag.Flag) { names = append(names, "--"+fl.Name) })
	return flaghelp.Wrap(names, "  ", 100)
}

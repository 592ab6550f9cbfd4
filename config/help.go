package config

import (
	"flag"
	"fmt"
	"strings"
)

// help is the text of --help: every flag with its default, in the groups of flags.go.
func (f *flags) help() string {
	var b strings.Builder
	b.WriteString("Each flag --my-flag can also be given as PANDO_MY_FLAG or, after that, ETCD_MY_FLAG in the environment,\n" +
		"or, after those, as my-flag in the YAML file that --config-file names. A time is a number of milliseconds\n" +
		"or has a unit, as 250ms, 1.5s or 7d; a negative one is never. A size may have a unit, as 8G for 8 GiB.\n" +
		"Lists are separated by commas.\n")
	for _, g := range f.groups {
		fmt.Fprintf(&b, "\n%s:\n", g.title)
		if g.terse {
			b.WriteString(namesOnly(g.set))
			continue
		}
		g.set.VisitAll(func(fl *flag.Flag) { b.WriteString(explain(fl)) })
	}
	return b.String()
}

func explain(fl *flag.Flag) string {
	what, text := flag.UnquoteUsage(fl)
	head := "--" + fl.Name
	if what != "" && what != "value" {
		head += " <" + strings.ToLower(what) + ">"
	}
	if fl.DefValue != "" && fl.DefValue != "false" && !strings.Contains(text, "Default:") {
		text += " Default: " + fl.DefValue + "."
	}
	return "  " + head + "\n        " + text + "\n"
}

// namesOnly lists flags that need no explanation, wrapped to the width of a terminal.
func namesOnly(set *flag.FlagSet) string {
	const width = 100
	var b strings.Builder
	column := 0
	set.VisitAll(func(fl *flag.Flag) {
		word := " --" + fl.Name
		if column == 0 || column+len(word) > width {
			if column > 0 {
				b.WriteByte('\n')
			}
			b.WriteByte(' ')
			column = 1
		}
		b.WriteString(word)
		column += len(word)
	})
	b.WriteByte('\n')
	return b.String()
}

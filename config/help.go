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
	call, meaning, byDefault := describe(fl)
	if byDefault != "" {
		meaning += defaultMark + byDefault + "."
	}
	return "  " + call + "\n        " + meaning + "\n"
}

// defaultMark begins the last sentence of a usage text that gives the default in words.
const defaultMark = " Default: "

// describe returns a flag with its argument, its meaning, and its default unless that is empty or false.
func describe(fl *flag.Flag) (call, meaning, byDefault string) {
	what, text := flag.UnquoteUsage(fl)
	call = "--" + fl.Name
	if what != "" && what != "value" {
		call += " <" + strings.ToLower(what) + ">"
	}
	meaning, byDefault, inWords := strings.Cut(text, defaultMark)
	if !inWords && fl.DefValue != "false" {
		return call, meaning, fl.DefValue
	}
	return call, meaning, strings.TrimSuffix(byDefault, ".")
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

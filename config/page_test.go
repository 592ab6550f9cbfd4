package config

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/generated"
)

// TestReferencePage: docs/settings.md says what --help says.
func TestReferencePage(t *testing.T) {
	var page strings.Builder
	for _, g := range newFlags().groups {
		page.WriteString("\n### " + g.title + "\n\n")
		if g.terse {
			page.WriteString("```\n" + namesOnly(g.set) + "```\n")
			continue
		}
		page.WriteString(generated.Header("flag and variable", "default", "meaning"))
		g.set.VisitAll(func(fl *flag.Flag) {
			call, meaning, byDefault := describe(fl)
			names := "`" + call + "`"
			if fl.Name != "version" {
				names += " `" + ownPrefix + variable(fl.Name) + "`"
			}
			switch {
			case strings.Contains(fl.Usage, defaultMark):
				byDefault = markCode(byDefault)
			case fl.DefValue != "":
				byDefault = "`" + fl.DefValue + "`"
			}
			page.WriteString(generated.Row(names, byDefault, markCode(meaning)))
		})
	}
	generated.Section(t, "../docs/settings.md", "All flags", page.String())
}

// codeWord is a flag, a path, a URL, an assignment or a star.
var codeWord = regexp.MustCompile(`(^| )((?:--|/|\S+://|\S+=)\S*[\w/]|\*)`)

func markCode(text string) string { return codeWord.ReplaceAllString(text, "$1`$2`") }

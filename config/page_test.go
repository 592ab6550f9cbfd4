package config

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"pando/test/harness/generated"
)

// TestReferencePage: docs/reference/settings.md says what --help says.
func TestReferencePage(t *testing.T) {
	var page strings.Builder
	oldNames := flag.NewFlagSet("", flag.ContinueOnError)
	for _, g := range newFlags().groups {
		page.WriteString("\n### " + g.title + "\n\n")
		if g.terse {
			page.WriteString("```\n" + namesOnly(g.set) + "```\n")
			continue
		}
		page.WriteString(generated.Header("flag", "default", "meaning"))
		g.set.VisitAll(func(fl *flag.Flag) {
			call, meaning, byDefault := describe(fl)
			if meaning == "The old name of --"+strings.TrimPrefix(fl.Name, "experimental-")+"." {
				oldNames.Var(fl.Value, fl.Name, "")
				return
			}
			switch {
			case strings.Contains(fl.Usage, defaultMark):
				byDefault = markCode(byDefault)
			case fl.DefValue != "":
				byDefault = "`" + fl.DefValue + "`"
			}
			page.WriteString(generated.Row("`"+call+"`", byDefault, markCode(meaning)))
		})
	}
	page.WriteString("\n### Old names of the same flags without `experimental-`\n\n")
	page.WriteString("```\n" + namesOnly(oldNames) + "```\n")
	generated.Section(t, "../docs/reference/settings.md", "All flags", page.String())
}

// codeWord is a flag, a path, a URL, an assignment or a star.
var codeWord = regexp.MustCompile(`(^| )((?:--|/|\S+://|\S+=)\S*[\w/]|\*)`)

func markCode(text string) string { return codeWord.ReplaceAllString(text, "$1`$2`") }

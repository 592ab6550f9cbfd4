package config

import (
	"flag"
	"regexp"
	"strings"
	"testing"

	"pando/config/flaghelp"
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
			_, text := flag.UnquoteUsage(fl)
			meaning, byDefault, inWords := strings.Cut(text, flaghelp.DefaultMark)
			if meaning == "The old name of --"+strings.TrimPrefix(fl.Name, "experimental-")+"." {
				oldNames.Var(fl.Value, fl.Name, "")
				return
			}
			switch {
			case inWords:
				byDefault = markCode(strings.TrimSuffix(byDefault, "."))
			case fl.DefValue != "":
				byDefault = "`" + fl.DefValue + "`"
			}
			page.WriteString(generated.Row("`"+flaghelp.Synopsis(fl)+"`", byDefault, markCode(meaning)))
		})
	}
	page.WriteString("\n### Old names of the same flags without `experimental-`\n\n")
	page.WriteString("```\n" + namesOnly(oldNames) + "```\n")
	generated.Section(t, "../docs/reference/settings.md", "All flags", page.String())
}

// codeWord is a flag, a path, a URL, an assignment or a star.
var codeWord = regexp.MustCompile(`(^| )((?:--|/|\S+://|\S+=)\S*[\w/]|\*)`)

func markCode(text string) string { return codeWord.ReplaceAllString(text, "$1`$2`") }

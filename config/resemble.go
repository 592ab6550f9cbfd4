package config

import (
	"flag"
	"strings"
)

// didYouMean is the end of a message about an unknown word: the flag that resembles it, written by spell, or nothing.
func (f *flags) didYouMean(word string, spell func(flagName string) string) string {
	word, _, _ = strings.Cut(strings.TrimLeft(word, "-–—"), "=")
	word = strings.ReplaceAll(strings.ToLower(word), "_", "-")
	if len(word) > 100 {
		return "" // no flag is nearly as long
	}
	best, least := "", 1+min(len(word)/3, 3)
	f.all.VisitAll(func(fl *flag.Flag) {
		if _, ignored := fl.Value.(*setting); !ignored {
			return // nobody is sent to a flag that does nothing
		}
		if d := Distance(word, strings.ToLower(fl.Name)); d < least {
			best, least = fl.Name, d
		}
	})
	if best == "" {
		return ""
	}
	return "; did you mean " + spell(best) + "?"
}

func flagSpelling(name string) string { return "--" + name }

// Distance is how many letters have to be put in, left out, replaced or swapped with the next one to make b of a (the optimal
// string alignment).
func Distance(a, b string) int {
	rows := make([][]int, len(a)+1)
	for i := range rows {
		rows[i] = make([]int, len(b)+1)
		rows[i][0] = i
	}
	for j := range rows[0] {
		rows[0][j] = j
	}
	for i := 1; i <= len(a); i++ {
		for j := 1; j <= len(b); j++ {
			replaced := rows[i-1][j-1]
			if a[i-1] != b[j-1] {
				replaced++
			}
			rows[i][j] = min(replaced, rows[i-1][j]+1, rows[i][j-1]+1)
			if i > 1 && j > 1 && a[i-1] == b[j-2] && a[i-2] == b[j-1] {
				rows[i][j] = min(rows[i][j], rows[i-2][j-2]+1)
			}
		}
	}
	return rows[len(a)][len(b)]
}

// IsFlag reports whether the server takes a flag of this name, which has no dashes before it.
func IsFlag(name string) bool { return newFlags().all.Lookup(name) != nil || isForeign(name) }

// FlagNames returns the flags that the server's help explains, each with two dashes before it.
func FlagNames() (names []string) {
	for _, g := range newFlags().groups {
		if !g.terse {
			g.set.VisitAll(func(fl *flag.Flag) { names = append(names, "--"+fl.Name) })
		}
	}
	return names
}

// Package flaghelp formats flags for --help, so that the server and all commands show them alike.
//
// A flag's usage text consists of sentences. As in package flag, a word in back quotes names the
// flag's argument.
package flaghelp

import (
	"flag"
	"slices"
	"strings"
)

// DefaultMark begins the last sentence of a usage text that gives the default in words.
const DefaultMark = " Default: "

const terminalWidth = 80

// zeros are the defaults that go without saying.
var zeros = []string{"", "false", "0", "0s"}

// Entry returns the lines that explain a flag and its default. short is the flag's one-letter
// name, or "".
func Entry(fl *flag.Flag, short string) string {
	heading := Synopsis(fl)
	if short != "" {
		heading = "-" + short + ", " + heading
	}
	_, text := flag.UnquoteUsage(fl)
	words := strings.Fields(text)
	if !strings.Contains(text, DefaultMark) && !slices.Contains(zeros, fl.DefValue) {
		words = append(words, "Default: "+fl.DefValue+".")
	}
	return "  " + heading + "\n" + Wrap(words, "        ", terminalWidth)
}

// Synopsis returns a flag with its argument, such as "--ttl <seconds>".
func Synopsis(fl *flag.Flag) string {
	argument, _ := flag.UnquoteUsage(fl)
	unnamed := argument == "value" && !strings.Contains(fl.Usage, "`value`")
	if argument == "" || unnamed {
		return "--" + fl.Name
	}
	return "--" + fl.Name + " <" + strings.ToLower(argument) + ">"
}

// Wrap fills indented lines with words. Only a line with a single word can exceed the width.
func Wrap(words []string, indent string, width int) string {
	var lines []string
	for _, word := range words {
		last := len(lines) - 1
		if last >= 0 && len(lines[last])+1+len(word) <= width {
			lines[last] += " " + word
		} else {
			lines = append(lines, indent+word)
		}
	}
	return strings.Join(lines, "\n") + "\n"
}

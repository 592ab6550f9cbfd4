package console

import (
	"cmp"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"pando/config"
	"pando/internal/cli/keyspace"
)

// FormatKey returns a key as it is printed.
func (c *Console) FormatKey(key string) string {
	switch {
	case c.Escaped:
		return Cell(key, "")
	case c.V3:
		return keyspace.Printable(key)
	}
	return key
}

// FormatValue returns a value as it is printed beside its key.
func (c *Console) FormatValue(value string) string {
	if c.Escaped {
		return Cell(value, "")
	}
	return valueEscaper.Replace(value)
}

// valueEscaper keeps a value within its column of `get -r`.
var valueEscaper = strings.NewReplacer("\\", `\\`, "\n", `\n`, "\t", `\t`)

// OneLine keeps a name or a value from beginning a line of its own on a terminal.
func (c *Console) OneLine(text string) string {
	if c.terminal != nil {
		return strings.ReplaceAll(text, "\n", `\n`)
	}
	return text
}

// Cell is text that a client may have chosen, fit for a table. Invisible characters are escaped too,
// because some of them reverse what follows, and so make one name look like another.
func Cell(text, ifEmpty string) string {
	var b strings.Builder
	for _, c := range keyspace.Printable(text) {
		if unicode.IsGraphic(c) {
			b.WriteRune(c)
		} else {
			b.WriteString(strings.Trim(strconv.QuoteRuneToASCII(c), "'"))
		}
	}
	return cmp.Or(b.String(), ifEmpty)
}

// CommandLine quotes words for a shell, so that the line can be shown on a terminal and pasted.
func CommandLine(words []string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		if shown := Cell(word, ""); shown != word {
			word = "$'" + strings.ReplaceAll(shown, "'", `\'`) + "'"
		} else if strings.ContainsAny(word, " !\"#$&'()*;<>?[]`{|}~") {
			word = Quote(word)
		}
		quoted[i] = word
	}
	return strings.Join(quoted, " ")
}

// Quote writes a word as any POSIX shell takes it.
func Quote(word string) string {
	plain := func(r rune) bool {
		return 'a' <= r && r <= 'z' || 'A' <= r && r <= 'Z' || '0' <= r && r <= '9' || strings.ContainsRune("-_./:=,@%+", r)
	}
	if strings.TrimFunc(word, plain) == "" {
		return word
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// WithoutPasswords hides the passwords in a list of URLs, so that a message may repeat the list.
func WithoutPasswords(urls string) string {
	return regexp.MustCompile(`((?:^|,|//)[^:/,@]*):[^/]*@`).ReplaceAllString(config.Redacted(urls), "$1:xxxxx@")
}

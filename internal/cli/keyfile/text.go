package keyfile

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

const noBreakSpace = "\u00a0"

// PlainText returns a file in UTF-8, without a byte order mark or a fence of Markdown around it. All
// lines keep their numbers.
func PlainText(text []byte) ([]byte, error) {
	wasUTF8 := utf8.Valid(text)
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid
	if !wasUTF8 {                                                          // half a character of UTF-16 has become U+FFFD, and has to be refused below
		text = bytes.ReplaceAll(text, []byte("\ufffd"), []byte{0xff})
	}
	text = bytes.TrimLeft(text, "\ufeff")
	if bytes.IndexByte(text, '\n') < 0 {
		text = bytes.ReplaceAll(text, []byte("\r"), []byte("\n"))
	}
	number := 0
	for line := range bytes.Lines(text) {
		if number++; !utf8.Valid(line) || bytes.IndexByte(line, 0) >= 0 {
			return nil, at(number, "this is not UTF-8; save the file in that encoding")
		}
	}
	return withoutFence(text), nil
}

var openingFence = lazy("\\A\\s*(```+\\w*)[ \t]*\r?\n")

func withoutFence(text []byte) []byte {
	opening := openingFence().FindSubmatchIndex(text)
	trimmed := bytes.TrimSpace(text)
	if opening == nil || !bytes.HasSuffix(trimmed, []byte("\n```")) {
		return text
	}
	end := bytes.LastIndex(text, []byte("```"))
	return append(bytes.Clone(text[:opening[2]]), text[opening[3]:end]...)
}

func lineOf(text []byte, offset int) int { return 1 + bytes.Count(text[:offset], []byte("\n")) }

// cause is something that breaks a file and is hard to see in it.
type cause struct{ pattern, text string }

// causes come from web pages and word processors.
var causes = []cause{
	{"^(?:```|~~~)", "a fence of Markdown; remove it and the text outside"},
	{`^\s*\x{a0}|[:=-] ?\x{a0}|\x{a0}[:=]`, "a no-break space; replace it with a space"},
	{`(?:^|[\s:=,{[])[“”„‘’]`, `a typographic quotation mark; replace it by "`},
	{`[\x01-\x08\x0b\x0c\x0e-\x1f\x7f-\x{84}\x{86}-\x{9f}\x{fffe}\x{ffff}\x{200b}-\x{200f}\x{2060}\x{feff}]`, "an invisible character; remove it"},
}

// explain adds the likely cause to a library's error, which often names an earlier line.
func explain(err error, text []byte, more ...cause) error {
	if WithDepthLimit(err) == errTooDeep {
		return errTooDeep
	}
	message := strings.TrimPrefix(strings.TrimPrefix(err.Error(), "yaml: "), "toml: ")
	named := 0
	_, _ = fmt.Sscanf(message, "line %d", &named)
	lines := bytes.Split(text, []byte("\n"))
	first, found := len(lines), ""
	for _, c := range append(more, causes...) {
		pattern := regexp.MustCompile(c.pattern)
		for i := max(0, named-2); i < first; i++ {
			if pattern.Match(lines[i]) {
				first, found = i, c.text
			}
		}
	}
	switch {
	case found != "":
		return at(first+1, "there is %s (%s)", found, message)
	case named == 0: // the YAML library does not name the first line
		return unexplained{at(1, "%s", message)}
	}
	return unexplained{errors.New(message)}
}

// unexplained is a syntax error without a likely cause. The file may be in quite another format.
type unexplained struct{ error }

// namingFormat adds the format that was guessed to an unexplained error. It returns any other err as it is.
func namingFormat(err error, format string) error {
	if _, ok := errors.AsType[unexplained](err); !ok {
		return err
	}
	return fmt.Errorf("%w; the file was read as %s, and has to be JSON, YAML or TOML", err, format)
}

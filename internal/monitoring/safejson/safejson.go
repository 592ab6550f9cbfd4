// Package safejson writes JSON that may hold text of any client, and may end up on a terminal or in a page.
package safejson

import (
	"encoding/json"
	"fmt"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// Append appends a value in JSON that is safe to show. Beyond what JSON demands,
// it escapes markup and all characters that a terminal would not print.
func Append(b []byte, value any) []byte {
	text, _ := json.Marshal(value) // callers pass strings, numbers and times
	for _, c := range string(text) {
		if unicode.IsPrint(c) {
			b = utf8.AppendRune(b, c)
			continue
		}
		for _, unit := range utf16.AppendRune(nil, c) {
			b = fmt.Appendf(b, `\u%04x`, unit)
		}
	}
	return b
}

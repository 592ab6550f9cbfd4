// Package etcdjson says how etcd writes a string in JSON, whichever version of Go runs the test.
package etcdjson

import (
	"encoding/json"
	"strings"
)

// Escape returns what encoding/json makes of a string up to Go 1.26, without the quotes. Those versions
// write the escape \ufffd for a byte that is not UTF-8, and later versions write the character itself.
func Escape(s string) []byte {
	const replacement = "\ufffd"
	parts := strings.Split(s, replacement) // where the string has that character, no version escapes it
	for i, part := range parts {
		quoted, _ := json.Marshal(part) // any string can be encoded
		parts[i] = strings.ReplaceAll(string(quoted[1:len(quoted)-1]), replacement, `\ufffd`)
	}
	return []byte(strings.Join(parts, replacement))
}

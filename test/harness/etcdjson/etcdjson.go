// Package etcdjson says how etcd writes a string in JSON.
package etcdjson

import (
	"encoding/json"
	"strings"
)

// Escape returns a string as etcd writes it, without the quotes. etcd writes the escape \ufffd for a byte
// that is not UTF-8. Since Go 1.27, encoding/json writes the character itself.
func Escape(s string) []byte {
	const replacement = "\ufffd"
	parts := strings.Split(s, replacement) // where the string has that character, etcd does not escape it
	for i, part := range parts {
		quoted, _ := json.Marshal(part) // any string can be encoded
		parts[i] = strings.ReplaceAll(string(quoted[1:len(quoted)-1]), replacement, `\ufffd`)
	}
	return []byte(strings.Join(parts, replacement))
}

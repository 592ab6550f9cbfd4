package keyspace

import (
	"fmt"
	"path"
	"strings"
	"unicode"
	"unicode/utf8"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Root is the directory that has all keys.
const Root = "/"

// Prefix is what the keys below a directory begin with.
func Prefix(dir string) string {
	if dir == Root {
		return ""
	}
	return WithSlash(dir)
}

// WithSlash returns a directory's name with one final slash.
func WithSlash(dir string) string { return strings.TrimSuffix(dir, "/") + "/" }

// Within reports whether a key is a directory, or lies in it.
func Within(key, dir string) bool {
	if dir == Root || key == dir {
		return true
	}
	dir = strings.TrimSuffix(dir, "/")
	return len(key) > len(dir) && key[len(dir)] == '/' && key[:len(dir)] == dir
}

// MarkAbove marks the directories that a key of the v2 API is in.
func MarkAbove(dirs map[string]bool, key string) {
	for strings.HasPrefix(key, "/") && key != Root && !dirs[path.Dir(key)] {
		key = path.Dir(key)
		dirs[key] = true
	}
}

// Move returns the place in the directory to of a key that is in the directory from.
func Move(key, from, to string) string {
	switch {
	case from == to:
		return key
	case key == from && !strings.HasSuffix(from, "/"):
		return to
	}
	return WithSlash(to) + strings.TrimPrefix(key, WithSlash(from))
}

// cutName returns the name that follows a prefix in a key, and whether it is a directory's. A slash
// at the very beginning is part of the first name.
func cutName(key, prefix string) (name string, dir bool) {
	from := min(max(len(prefix), 1), len(key))
	if i := strings.IndexByte(key[from:], '/'); i >= 0 {
		return key[len(prefix) : from+i], true
	}
	return key[len(prefix):], false
}

// Top is the name at the top of a key, with its leading slash if it has one.
func Top(key string) string {
	name, _ := cutName(key, "")
	return name
}

// noEnd ends a range that has all keys from its beginning on. It is also the lowest key.
const noEnd = "\x00"

// prefixEnd is the lowest key after all that begin with a prefix.
func prefixEnd(prefix string) string { return clientv3.GetPrefixRangeEnd(prefix) }

// span is a range of v3 keys. An empty end stands for the one key from.
type span struct{ from, end string }

func prefixSpan(prefix string) span { return span{max(prefix, noEnd), prefixEnd(prefix)} }

// before reports whether a key comes before the end of a range.
func before(key, end string) bool { return end == noEnd || key < end }

// Printable writes a v3 key so that it stays on its line and does nothing to a terminal.
func Printable(key string) string {
	var b strings.Builder
	for len(key) > 0 {
		r, size := utf8.DecodeRuneInString(key)
		switch {
		case r == '\\':
			b.WriteString(`\\`)
		case r == '\n':
			b.WriteString(`\n`)
		case r == '\t':
			b.WriteString(`\t`)
		case unicode.IsControl(r), r == utf8.RuneError && size == 1:
			for _, c := range []byte(key[:size]) {
				fmt.Fprintf(&b, `\x%02x`, c)
			}
		default:
			b.WriteString(key[:size])
		}
		key = key[size:]
	}
	return b.String()
}

// HiddenIn reports whether a v2 key, or one of its directories below dir, has a hidden name.
func HiddenIn(key, dir string) bool {
	return strings.Contains(strings.TrimPrefix(key, strings.TrimSuffix(dir, "/")), "/_")
}

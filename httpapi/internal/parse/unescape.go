package parse

import (
	"net/url"
	"strings"
)

// unescape is url.QueryUnescape, but faster. JSON in a form has an escape every few bytes.
func unescape(s string) (string, error) {
	escapes := strings.Count(s, "%")
	if escapes == 0 {
		return strings.ReplaceAll(s, "+", " "), nil
	}
	var text strings.Builder
	text.Grow(max(0, len(s)-2*escapes))
	var block [512]byte
	for rest := s; rest != ""; {
		written, read := unescapeInto(block[:], rest)
		if read == 0 {
			return url.QueryUnescape(s) // for its error
		}
		text.Write(block[:written])
		rest = rest[read:]
	}
	return text.String(), nil
}

// unescapeInto decodes s until the block is full, or up to a malformed escape.
func unescapeInto(block []byte, s string) (written, read uint) {
	for ; written < uint(len(block)) && read < uint(len(s)); written++ {
		c := s[read]
		if c != '%' {
			if c == '+' {
				c = ' '
			}
			block[written] = c
			read++
			continue
		}
		if read+2 >= uint(len(s)) {
			break
		}
		high, low := hexValues[s[read+1]], hexValues[s[read+2]]
		if high|low == notHex {
			break
		}
		block[written] = high<<4 | low
		read += 3
	}
	return written, read
}

const notHex = 0xff

// hexValues has the value of each hexadecimal digit, and notHex for other bytes.
var hexValues = func() (t [256]byte) {
	for c := range t {
		t[c] = notHex
	}
	for value := range byte(16) {
		t["0123456789abcdef"[value]] = value
		t["0123456789ABCDEF"[value]] = value
	}
	return t
}()

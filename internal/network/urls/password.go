package urls

import (
	"regexp"
	"strings"
)

// WithoutPassword returns one URL as a message may show it. The URL may lack its scheme, and may be
// malformed, so everything between the user's name and the last @ counts as the password.
func WithoutPassword(text string) string {
	start := 0
	if i := strings.Index(text, "://"); i >= 0 && i == strings.IndexByte(text, ':') {
		start = i + len("://")
	}
	colon, at := start+strings.IndexAny(text[start:], ":/"), strings.LastIndexByte(text, '@')
	if colon < start || at < colon || text[colon] != ':' {
		return text
	}
	return text[:colon] + ":xxxxx" + text[at:]
}

// password matches the user and the password of a well-formed URL, and never reaches beyond a JSON string.
var password = regexp.MustCompile(`(://[^:/\s"]*):[^/\s"]*@`)

// WithoutPasswords hides the passwords of the well-formed URLs in a message, and changes nothing else.
func WithoutPasswords(message []byte) []byte {
	return password.ReplaceAll(message, []byte("$1:xxxxx@"))
}

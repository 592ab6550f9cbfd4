package config

import (
	"regexp"
	"strings"
)

// hidden stands for a password, as url.URL writes it.
const hidden = "xxxxx"

// Redacted is a text as it may be logged: the password of each URL in it is hidden, also in
// a list, in the message of an error, and in a URL that is malformed. So is a token for --join.
func Redacted(text string) string {
	text = eachUser(text, func(user string) string {
		if name, _, ok := strings.Cut(user, ":"); ok {
			return name + ":" + hidden
		}
		return user
	})
	text = joinToken.ReplaceAllString(text, TokenPrefix+hidden)
	return bareUser.ReplaceAllString(text, "$1:"+hidden+"@")
}

// TokenPrefix begins every token for --join, so that one can be recognized and hidden.
const TokenPrefix = "pando1_"

var joinToken = regexp.MustCompile(`(?i)` + TokenPrefix + `[a-z2-7]{32,}`)

// bareUser is name:password@ where no scheme is in front, as --discovery-proxy may have it.
var bareUser = regexp.MustCompile(`((?:^|[\s,"'=])[^\s,"'=/:@]+):[^\s"'/][^\s"']*@`)

// withoutUsers is a text without the names and passwords in its URLs.
func withoutUsers(text string) string {
	return eachUser(text, func(string) string { return "" })
}

// eachUser replaces what each URL in a text has between :// and its last @. A URL ends at the next
// one, or at a blank.
func eachUser(text string, with func(user string) string) string {
	const begin = "://"
	var b strings.Builder
	for {
		i := strings.Index(text, begin)
		if i < 0 {
			b.WriteString(text)
			return b.String()
		}
		i += len(begin)
		b.WriteString(text[:i])
		text = text[i:]
		end := len(text)
		if next := strings.Index(text, begin); next >= 0 {
			end = next
		}
		if blank := strings.IndexAny(text[:end], " \t\r\n"); blank >= 0 {
			end = blank
		}
		if at := strings.LastIndexByte(text[:end], '@'); at >= 0 {
			b.WriteString(with(text[:at]))
			text = text[at:]
		}
	}
}

// withoutValue is the message of an error about a value, without any part of that value: the name
// of its variable is enough to find it.
func withoutValue(err error, value string) string {
	message := err.Error()
	for _, part := range append([]string{value}, SplitList(value)...) {
		if len(part) >= wordLength {
			message = strings.ReplaceAll(message, part, "...")
		}
	}
	return hideQuoted(message, value)
}

// wordLength is from which length on a part of a value is no word that a message has of its own.
const wordLength = 8

// hideQuoted hides each part of a message in double quotes that is a part of the value too.
func hideQuoted(message, value string) string {
	parts := strings.Split(message, `"`)
	for i := 1; i < len(parts); i += 2 {
		if strings.Contains(value, parts[i]) {
			parts[i] = "..."
		}
	}
	return strings.Join(parts, `"`)
}

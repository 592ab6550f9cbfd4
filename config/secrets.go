package config

import (
	"regexp"
	"slices"
	"strings"

	"pando/internal/network/urls"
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

// secretFlags are the flags whose values are secrets, or where people put secrets by mistake.
var secretFlags = []string{
	"join", "auth-token", "backup-key", "backup-url", "discovery-password", "discovery-token", "discovery-user",
}

// shownValue is a flag's value as others may see it.
func shownValue(name, value string) string {
	switch {
	case slices.Contains(secretFlags, name):
		return hidden
	case name == "discovery", name == "discovery-proxy": // one URL, so its password may have any character
		return urls.WithoutPassword(value)
	}
	return Redacted(value)
}

// RedactedArgs returns a server's command line without its secrets.
func RedactedArgs(args []string) []string {
	shown := make([]string, len(args))
	previous := "" // the flag before this word
	for i, word := range args {
		name, value, joined := strings.Cut(word, "=")
		bare := strings.TrimLeft(name, "-")
		if joined && bare != name && !slices.Contains(secretFlags, previous) {
			shown[i] = Redacted(name) + "=" + shownValue(bare, value)
		} else {
			shown[i] = shownValue(previous, word)
		}
		previous = ""
		if !joined && bare != name {
			previous = bare
		}
	}
	return shown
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
	parts := strings.Split(text, begin)
	for i, part := range parts[1:] {
		end := len(part)
		if blank := strings.IndexAny(part, " \t\r\n"); blank >= 0 {
			end = blank
		}
		if at := strings.LastIndexByte(part[:end], '@'); at >= 0 {
			parts[i+1] = with(part[:at]) + part[at:]
		}
	}
	return strings.Join(parts, begin)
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

package parse

import "strings"

const (
	// maxSemicolonPairs is how many pairs a body may separate with semicolons.
	maxSemicolonPairs = 5

	digits         = "0123456789"
	settingLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ-_. " + digits
)

// semicolonsSeparate reports whether a body has one of the two shapes in which C libraries separate
// parameters with ";", as Go allowed before 1.17. Either a value comes first and is followed by a TTL
// or conditions, or there is no value. In any other body, a semicolon is probably part of an
// unescaped value, and splitting there would cut the value short.
func semicolonsSeparate(body string) bool {
	if strings.Contains(body, "&") || strings.Count(body, ";") >= maxSemicolonPairs {
		return false
	}
	hasValue := strings.HasPrefix(body, "value=")
	for i, pair := range strings.Split(body, ";") {
		name, text, complete := strings.Cut(pair, "=")
		isBool := text == "true" || text == "false"
		var fits bool
		switch name {
		case "value":
			fits = i == 0 && !beginsLikeSetting(text)
		case "ttl":
			fits = consistsOf(text, digits)
		case "prevExist":
			fits = isBool
		case "prevValue":
			fits = hasValue
		case "prevIndex":
			fits = hasValue && consistsOf(text, digits)
		case "dir", "refresh", "prevExists": // Apache Celix sends this misspelling, which etcd ignores
			fits = !hasValue && isBool
		}
		if !complete || !fits {
			return false
		}
	}
	return true
}

// beginsLikeSetting is true of "host=db", but not of a URL with a query or of padded base64.
func beginsLikeSetting(value string) bool {
	name, rest, _ := strings.Cut(value, "=")
	return consistsOf(name, settingLetters) && strings.TrimLeft(rest, "=") != ""
}

func consistsOf(text, letters string) bool {
	return text != "" && strings.TrimLeft(text, letters) == ""
}

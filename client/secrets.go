package client

import (
	"regexp"
)

// bodyWithoutPassword is the body of a request as a trace may show it.
func bodyWithoutPassword(body string) string {
	return regexp.MustCompile(`"password":"(\\.|[^"\\])+"`).ReplaceAllString(body, `"password":"xxxxx"`)
}

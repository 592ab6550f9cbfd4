package client

import (
	"regexp"
)

// withoutPassword is an endpoint as a message may name it. It may be malformed.
func withoutPassword(endpoint string) string {
	return regexp.MustCompile(`(?s)(://[^:/]*):.*@`).ReplaceAllString(endpoint, "$1:xxxxx@")
}

// bodyWithoutPassword is the body of a request as a trace may show it.
func bodyWithoutPassword(body string) string {
	return regexp.MustCompile(`"password":"(\\.|[^"\\])+"`).ReplaceAllString(body, `"password":"xxxxx"`)
}

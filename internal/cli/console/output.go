package console

import (
	"fmt"
	"io"
	"strings"
	"unicode/utf8"

	"pando/internal/monitoring/safejson"
)

// This file has the flag --output of all commands. A command passes each result to Format.Print,
// both as a value and as text. In JSON a result is one line on standard output, and a Failure is the
// last line on standard error.

// Format is the value of --output.
type Format string

// The formats. Extended differs from Simple only for keys.
const (
	Simple   Format = "simple"
	Extended Format = "extended"
	JSON     Format = "json"
)

// Check refuses an unknown format.
func (f Format) Check() error {
	if f != Simple && f != Extended && f != JSON {
		return fmt.Errorf("--output is simple, extended or json, not %q", string(f))
	}
	return nil
}

// Print writes value as a line of JSON if that is the format, and otherwise calls text.
func (f Format) Print(to io.Writer, value any, text func() error) error {
	if f != JSON {
		return text()
	}
	return WriteJSON(to, value)
}

// Println is Print for a text that is known already.
func (f Format) Println(to io.Writer, value any, text string) error {
	return f.Print(to, value, func() error {
		_, err := fmt.Fprintln(to, text)
		return err
	})
}

// WriteJSON writes one line, which has no character that a terminal obeys.
func WriteJSON(to io.Writer, value any) error {
	_, err := to.Write(append(safejson.Append(nil, value), '\n'))
	return err
}

// Object is a result that is built in one place and needs no type.
type Object map[string]any

// JSONList makes an empty slice [] in JSON, because jq cannot iterate over null.
func JSONList[T any](all []T) []T {
	if all == nil {
		return []T{}
	}
	return all
}

// Failure says why a command has failed.
type Failure struct {
	Error string `json:"error"`
	Code  int    `json:"errorCode,omitempty"` // of the v2 API
	// UnknownOutcome says that a write may have been carried out, or may still be.
	UnknownOutcome bool     `json:"unknownOutcome"`
	Advice         []string `json:"advice,omitempty"`
}

const unknownAdvice = "The outcome is unknown: the change may have been made, or may still be. " +
	"Check before you repeat it."

// Fail prints a failure. As text, it begins with the prefix.
func (f Format) Fail(to io.Writer, prefix string, failed Failure) {
	if failed.UnknownOutcome {
		failed.Advice = append([]string{unknownAdvice}, failed.Advice...)
	}
	lines := append([]string{prefix + failed.Error}, failed.Advice...)
	_ = f.Println(to, failed, strings.Join(lines, "\n")) // there is no other place to report to
}

// WithKey adds a key to a result. A key that is not UTF-8 is in base64.
func WithKey(key string, result Object) Object {
	if utf8.ValidString(key) {
		result["key"] = key
	} else {
		result["key64"] = []byte(key)
	}
	return result
}

package session

import (
	"fmt"
	"io"
	"os"
	"strings"
	"unicode"
	"unicode/utf8"

	encodings "golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// decodePassword returns the password in a text, without a byte order mark and final line breaks.
// Spaces stay, because a password may really have them.
func decodePassword(text []byte) string {
	// The decoders return no error: they replace what is invalid.
	decoded, _, _ := transform.Bytes(encodings.BOMOverride(transform.Nop), text)
	return strings.TrimRight(string(decoded), "\r\n")
}

// readPassword reads a password file, and keeps a description of it for a refused login. The file
// is not read again then, because it may be a pipe.
func (s *Session) readPassword(name string) (string, error) {
	file, err := os.Open(name)
	if err != nil {
		return "", err
	}
	defer file.Close()
	text, err := io.ReadAll(io.LimitReader(file, maxLine+1))
	if err != nil {
		return "", err
	}
	if len(text) > maxLine {
		return "", fmt.Errorf("%s is too large for a password file: the limit is 1 MiB", name)
	}
	password := decodePassword(text)
	s.passwordOrigin = "the password comes from the file " + name
	if oddity := oddityOf(password); oddity != "" {
		s.passwordOrigin += ", and " + oddity
	}
	return password, nil
}

// oddityOf says what is suspicious about a password, without quoting it. It returns "" if nothing is.
func oddityOf(password string) string {
	switch {
	case password == "":
		return "is empty"
	case strings.ContainsAny(password, "\r\n"):
		return "has several lines"
	case strings.TrimRightFunc(password, unicode.IsSpace) != password:
		return "ends with white space"
	case strings.TrimLeftFunc(password, unicode.IsSpace) != password:
		return "begins with white space"
	case !utf8.ValidString(password), strings.Contains(password, "\x00"):
		return "is not in UTF-8"
	case strings.ContainsFunc(password, func(r rune) bool { return !unicode.IsPrint(r) }):
		return "has an invisible character"
	case strings.Trim(password, `"'`) != password:
		return "begins or ends with a quotation mark"
	}
	return ""
}

package keyfile

import (
	"bytes"
	"fmt"
	"strings"

	"pando/store"
)

// errTooDeep is for a file that nests names or lists more deeply than any key.
var errTooDeep = fmt.Errorf("this is nested too deeply: a key has at most %d levels", store.MaxElements)

// CheckDepth refuses a clean key that has more levels than a server stores.
func CheckDepth(key string) error {
	if strings.Count(key, "/") > store.MaxElements {
		return errTooDeep
	}
	return nil
}

// WithDepthLimit replaces the error with which the JSON or YAML library stops at its own, higher limit.
func WithDepthLimit(err error) error {
	if strings.Contains(err.Error(), "exceeded max depth") {
		return errTooDeep
	}
	return err
}

// checkTOMLDepth runs before the library, which has no limit, and whose memory grows with the square
// of the depth. A list counts as a level.
func checkTOMLDepth(text []byte) error {
	open := []int{0} // the depth of the current table, and that within each open bracket of a value
	names := 0       // how many levels the name before the last = has added
	dots := 0
	for i := 0; i < len(text); i++ {
		depth, inValue := open[len(open)-1], len(open) > 1 || names > 0
		switch c := text[i]; {
		case c == '#':
			i += ignorable(text[i:]) - 1
		case c == '"', c == '\'':
			i = endOfTOMLString(text, i)
		case c == '.' && names == 0:
			dots++
		case c == '=':
			names, dots = dots+1, 0
		case c == ',', c == '\n':
			names, dots = 0, 0
		case c == '[' && !inValue:
			open[0] = 0
		case c == ']' && !inValue:
			open[0], dots = max(open[0], dots+1), 0
		case c == '[', c == '{':
			open, names = append(open, depth+max(1, names)), 0
		case c == ']', c == '}':
			open, names, dots = open[:max(1, len(open)-1)], 0, 0
		}
		if open[len(open)-1]+names+dots > store.MaxElements {
			return at(lineOf(text, i), "%v", errTooDeep)
		}
	}
	return nil
}

// endOfTOMLString returns the offset of a string's last quotation mark.
func endOfTOMLString(text []byte, opening int) int {
	quote := text[opening]
	mark := bytes.Repeat([]byte{quote}, 3)
	if !bytes.HasPrefix(text[opening:], mark) {
		mark = mark[:1]
	}
	i := opening + len(mark)
	for ; i < len(text) && !bytes.HasPrefix(text[i:], mark); i++ {
		if quote == '"' && text[i] == '\\' {
			i++
		}
	}
	i += len(mark) - 1
	for len(mark) > 1 && i+1 < len(text) && text[i+1] == quote { // the string itself may end with quotes
		i++
	}
	return i
}

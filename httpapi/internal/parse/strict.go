package parse

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"unicode/utf16"
	"unicode/utf8"

	jsoniter "github.com/json-iterator/go"
)

const (
	notJSON    = "the body is not JSON"
	otherBytes = "; key64 and value64 take other bytes"
)

// syntaxError says where a refused body stops being JSON, and returns nil if the body is JSON. The
// errors of json-iterator would quote the client's values.
func syntaxError(data []byte) error {
	syntax, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(data, new(struct{})))
	if !ok {
		return nil
	}
	return invalidForm(fmt.Sprintf("%s: %v, at byte %d", notJSON, syntax, syntax.Offset))
}

// atEnd reports whether only white space is left.
func atEnd(in *jsoniter.Iterator) bool {
	in.WhatIsNext()
	return in.Error == io.EOF
}

// checkEscapedStrings looks at each string from its first escape on. There, json-iterator lets
// control characters pass, and silently replaces half of a surrogate pair.
func checkEscapedStrings(data []byte) error {
	for i := bytes.IndexByte(data, '\\'); i >= 0; i = bytes.IndexByte(data, '\\') {
		var first, second rune
		first, data = cutEscape(data[i:])
		if utf16.IsSurrogate(first) {
			second, data = cutEscape(data)
			if utf16.DecodeRune(first, second) == utf8.RuneError {
				return invalidForm("the body has half of a UTF-16 surrogate pair" + otherBytes)
			}
		}
		for ; len(data) > 0 && data[0] != '"' && data[0] != '\\'; data = data[1:] {
			if data[0] < ' ' {
				return invalidForm(notJSON)
			}
		}
	}
	return nil
}

// cutEscape takes an escape off data. unit is 0 unless the escape is like \u00e9.
func cutEscape(data []byte) (unit rune, rest []byte) {
	if len(data) < 6 || data[0] != '\\' || data[1] != 'u' {
		return 0, data[min(2, len(data)):]
	}
	number, _ := strconv.ParseUint(string(data[2:6]), 16, 16) // json-iterator refuses other digits
	return rune(number), data[6:]
}

package parse

import (
	"bytes"
	"cmp"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"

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

// checkEscapes refuses what json-iterator lets pass in a string with an escape: control characters,
// and half of a surrogate pair.
func checkEscapes(data jsontext.Value) error {
	if bytes.IndexByte(data, '\\') < 0 || data.IsValid(jsontext.AllowDuplicateNames(true)) {
		return nil
	}
	return cmp.Or(syntaxError(data), invalidForm("the body has half of a UTF-16 surrogate pair"+otherBytes))
}

package keyfile

import (
	"bytes"
	"encoding/base64"
	"encoding/json"
	"strings"
)

type kind int

const (
	null    kind = iota
	quoted       // a string
	literal      // a number, a boolean or a date, as the file spells it
	blob         // bytes that the file has in base64
	list
	mapping
)

// value is a part of a file.
type value struct {
	kind     kind
	line     int
	bare     bool     // in YAML, without quotes
	text     string   // of a scalar
	inJSON   string   // of a literal, if JSON has another spelling for it
	name     string   // in the mapping that it belongs to
	elements []*value // of a list or a mapping, in the order of the file
}

// field returns the element of a mapping that has this name, in any case; nil if there is none.
func (v *value) field(name string) *value {
	for _, e := range v.elements {
		if v.kind == mapping && strings.EqualFold(e.name, name) {
			return e
		}
	}
	return nil
}

// checkNames refuses a mapping that has a name twice.
func (v *value) checkNames() error {
	lines := make(map[string]int, len(v.elements))
	for _, e := range v.elements {
		if first, twice := lines[e.name]; twice {
			return at(e.line, "%q is given twice%s", e.name, alsoAt(first))
		}
		lines[e.name] = e.line
	}
	return nil
}

// String is what is stored: a scalar as it is written, and anything else in JSON.
func (v *value) String() string {
	if v.kind != list && v.kind != mapping {
		return v.text
	}
	var text bytes.Buffer
	v.writeJSON(&text)
	return text.String()
}

// writeJSON writes a literal that JSON does not have as a string.
func (v *value) writeJSON(to *bytes.Buffer) {
	switch lower := strings.ToLower(v.text); {
	case v.kind == list, v.kind == mapping:
		v.writeElements(to)
	case v.kind == null:
		to.WriteString("null")
	case v.kind == blob:
		writeString(to, base64.StdEncoding.EncodeToString([]byte(v.text)))
	case v.kind == literal && (lower == "true" || lower == "false"):
		to.WriteString(lower)
	case v.kind == literal && json.Valid([]byte(v.text)):
		to.WriteString(v.text)
	case v.inJSON != "":
		to.WriteString(v.inJSON)
	default:
		writeString(to, v.text)
	}
}

func (v *value) writeElements(to *bytes.Buffer) {
	brackets := "[]"
	if v.kind == mapping {
		brackets = "{}"
	}
	to.WriteByte(brackets[0])
	for i, e := range v.elements {
		if i > 0 {
			to.WriteByte(',')
		}
		if v.kind == mapping {
			writeString(to, e.name)
			to.WriteByte(':')
		}
		e.writeJSON(to)
	}
	to.WriteByte(brackets[1])
}

func writeString(to *bytes.Buffer, text string) {
	encoder := json.NewEncoder(to)
	encoder.SetEscapeHTML(false)
	_ = encoder.Encode(text) // a buffer takes any string
	to.Truncate(to.Len() - len("\n"))
}

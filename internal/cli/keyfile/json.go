package keyfile

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
)

// fromJSON reads one value, or JSON Lines of keys with values.
func fromJSON(text []byte) (*File, error) {
	values, err := readJSON(text)
	if err != nil {
		return nil, err
	}
	first := values[0]
	if len(values) > 1 {
		if first.field("key") == nil {
			return nil, at(values[1].line, "text follows the end of the JSON value; a file may have only one")
		}
		return fromEntries(values)
	}
	switch {
	case first.kind == list:
		return fromEntries(first.elements)
	case isAnswer(first):
		return fromAnswer(first)
	case isNode(first):
		return fromNode(first, false)
	case hasRevision(first):
		return fromEntries(values)
	}
	if err := checkOtherAnswers(first); err != nil {
		return nil, err
	}
	return fromNested(first, "/")
}

// readJSON returns at least one value.
func readJSON(original []byte) (values []*value, err error) {
	text := StrictJSON(original)
	for whole := json.NewDecoder(bytes.NewReader(text)); err == nil; {
		begin := int(whole.InputOffset())
		if err = whole.Decode(new(json.RawMessage)); err != nil && (err != io.EOF || begin == 0) {
			return nil, explain(syntaxError(text, begin), text)
		}
	}
	r := jsonReader{unread: bytes.NewBuffer(text), tokens: json.NewDecoder(bytes.NewReader(text)), line: 1}
	r.tokens.UseNumber()
	for r.tokens.More() {
		v, err := r.value()
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
	return values, nil
}

// syntaxError describes the fault in the value that begins at an offset. Only Unmarshal tells its place.
func syntaxError(text []byte, begin int) error {
	var fault *json.SyntaxError
	if err := json.Unmarshal(text[begin:], new(json.RawMessage)); !errors.As(err, &fault) {
		return at(lineOf(text, begin), "this is not JSON")
	}
	end := len(bytes.TrimRight(text[:begin+int(fault.Offset)], " \t\r\n"))
	if begin > 0 && !bytes.HasPrefix(bytes.TrimSpace(text[begin:]), []byte("{")) {
		return at(lineOf(text, end), "text follows the end of the JSON value: %v", fault)
	}
	return at(lineOf(text, end), "%v", fault)
}

// StrictJSON overwrites with blanks what people add to JSON and what has only one meaning: comments, a
// comma before a closing bracket, and no-break spaces between tokens.
func StrictJSON(original []byte) []byte {
	text := bytes.Clone(original)
	comma, last := -1, byte(0) // comma is the offset of the last token, if that is one after a value
	for i := 0; i < len(text); i++ {
		if n := ignorable(text[i:]); n > 0 {
			for j := i; j < i+n; j++ {
				if text[j] != '\n' {
					text[j] = ' '
				}
			}
			i += n - 1
			continue
		}
		c := text[i]
		if (c == ']' || c == '}') && comma >= 0 {
			text[comma] = ' '
		}
		if comma = -1; c == ',' && last != '[' && last != '{' {
			comma = i
		}
		if last = c; c == '"' {
			i = closingQuote(text, i)
		}
	}
	return text
}

// ignorable returns the length of the blank or the comment that text begins with, if any.
func ignorable(text []byte) int {
	switch {
	case text[0] == ' ', text[0] == '\t', text[0] == '\r', text[0] == '\n':
		return 1
	case bytes.HasPrefix(text, []byte(noBreakSpace)):
		return len(noBreakSpace)
	case text[0] == '#', bytes.HasPrefix(text, []byte("//")):
		if end := bytes.IndexAny(text, "\r\n"); end >= 0 {
			return end
		}
		return len(text)
	case bytes.HasPrefix(text, []byte("/*")):
		if end := bytes.Index(text[2:], []byte("*/")); end >= 0 {
			return end + len("/**/")
		}
	}
	return 0
}

func closingQuote(text []byte, opening int) int {
	i := opening + 1
	for ; i < len(text) && text[i] != '"'; i++ {
		if text[i] == '\\' {
			i++
		}
	}
	return i
}

// jsonReader builds values from JSON.
type jsonReader struct {
	unread       *bytes.Buffer // the text after the last token
	depth        int
	tokens       *json.Decoder
	offset, line int // at the end of the last token
}

// maxDepth is that of the library, which does not check it for tokens.
const maxDepth = 10_000

func (r *jsonReader) token() (json.Token, error) {
	token, err := r.tokens.Token()
	end := int(r.tokens.InputOffset())
	written := r.unread.Next(end - r.offset)
	r.offset, r.line = end, r.line+bytes.Count(written, []byte("\n"))
	switch token {
	case json.Delim('['), json.Delim('{'):
		if r.depth++; r.depth > maxDepth {
			return nil, errUnusual
		}
	case json.Delim(']'), json.Delim('}'):
		r.depth--
	}
	if s, ok := token.(string); ok {
		if err := CheckEscapes(s, written); err != nil {
			return nil, at(r.line, "%v", err)
		}
	}
	return token, err
}

// CheckEscapes refuses a string in which package json has put U+FFFD in the place of an escape.
func CheckEscapes(decoded string, written []byte) error {
	n := strings.Count(decoded, "\ufffd")
	if n > 0 && n > bytes.Count(written, []byte("\ufffd"))+bytes.Count(bytes.ToLower(written), []byte(`\ufffd`)) {
		return errors.New(`a \u escape is half of a surrogate pair, which UTF-8 cannot hold`)
	}
	return nil
}

func (r *jsonReader) value() (*value, error) {
	token, err := r.token()
	v := &value{line: r.line}
	switch t := token.(type) {
	case string:
		v.kind, v.text = quoted, t
	case json.Number, bool:
		v.kind, v.text = literal, fmt.Sprint(t)
	case json.Delim:
		if v.kind = list; t == '{' {
			v.kind = mapping
		}
		err = r.elements(v)
	}
	return v, err
}

func (r *jsonReader) elements(of *value) error {
	for r.tokens.More() {
		var name json.Token
		var err error
		if of.kind == mapping {
			if name, err = r.token(); err != nil {
				return err
			}
		}
		e, err := r.value()
		if err != nil {
			return err
		}
		e.name, _ = name.(string)
		of.elements = append(of.elements, e)
	}
	if _, err := r.token(); err != nil || of.kind == list {
		return err
	}
	return of.checkNames()
}

package keyfile

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"io"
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
	r := newJSONReader(bytes.NewReader(text))
	r.text = text
	for {
		begin := r.offset
		v, err := r.value()
		if err == io.EOF && values != nil {
			return values, nil
		}
		if _, faulty := errors.AsType[*jsontext.SyntacticError](err); faulty || err == io.EOF {
			return nil, r.whyRefused(begin)
		}
		if err != nil {
			return nil, err
		}
		values = append(values, v)
	}
}

// whyRefused describes the fault in the value that begins at an offset. Package json has the clearer
// words, and of all that jsontext refuses in UTF-8 it accepts only half of a surrogate pair.
func (r *jsonReader) whyRefused(begin int) error {
	rest := r.text[begin:]
	fault, ok := errors.AsType[*json.SyntaxError](json.Unmarshal(rest, new(json.RawMessage)))
	if !ok || json.NewDecoder(bytes.NewReader(rest)).Decode(new(json.RawMessage)) == nil { // more values may follow
		next := len(r.text) - len(bytes.TrimLeft(r.text[r.offset:], ":, \t\r\n"))
		return at(lineOf(r.text, next), `a \u escape is half of a surrogate pair, which UTF-8 cannot hold`)
	}
	reason := fault.Error()
	if begin > 0 && !bytes.HasPrefix(bytes.TrimSpace(rest), []byte("{")) {
		reason = "text follows the end of the JSON value: " + reason
	}
	end := len(bytes.TrimRight(r.text[:begin+int(fault.Offset)], " \t\r\n"))
	return explain(at(lineOf(r.text, end), "%s", reason), r.text)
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
	tokens       *jsontext.Decoder
	text         []byte // all that tokens reads; if it is nil, no lines are counted
	offset, line int    // at the end of the last token
}

func newJSONReader(from io.Reader) *jsonReader {
	// value.checkNames refuses a repeated name, and tells its line.
	return &jsonReader{tokens: jsontext.NewDecoder(from, jsontext.AllowDuplicateNames(true)), line: 1}
}

// token returns the next token, which is valid until the next read.
func (r *jsonReader) token() (jsontext.Token, error) {
	token, err := r.tokens.ReadToken()
	if r.text != nil {
		end := int(r.tokens.InputOffset())
		r.line += bytes.Count(r.text[r.offset:end], []byte("\n"))
		r.offset = end
	}
	return token, err
}

// more reports whether a value or a name comes next.
func (r *jsonReader) more() bool {
	next := r.tokens.PeekKind()
	return next != ']' && next != '}' && next != jsontext.KindInvalid
}

func (r *jsonReader) value() (*value, error) {
	token, err := r.token()
	v := &value{line: r.line}
	switch token.Kind() {
	case '"':
		v.kind, v.text = quoted, token.String()
	case '0', 't', 'f':
		v.kind, v.text = literal, token.String()
	case '[':
		v.kind = list
		err = r.elements(v)
	case '{':
		v.kind = mapping
		err = r.elements(v)
	}
	return v, err
}

func (r *jsonReader) elements(of *value) error {
	for r.more() {
		var name string
		if of.kind == mapping {
			token, err := r.token()
			if err != nil {
				return err
			}
			name = token.String()
		}
		e, err := r.value()
		if err != nil {
			return err
		}
		e.name = name
		of.elements = append(of.elements, e)
	}
	if _, err := r.token(); err != nil || of.kind == list {
		return err
	}
	return of.checkNames()
}

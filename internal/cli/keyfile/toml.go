package keyfile

import (
	"crypto/rand"
	"encoding/json"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/BurntSushi/toml"
)

// tomlToken matches the tokens of valid TOML.
var tomlToken = lazy(`(?s)#[^\n]*` +
	`|"""(?:\\.|[^\\])*?"{3,5}|'''.*?'{3,5}|"(?:\\.|[^"\\])*"|'[^']*'` +
	`|(?:\d{4}-\d\d-\d\d \d)?[\w.:+-]+|[][{}=,]`)

// readTOML keeps numbers, dates and times as they are written. The library does not tell their text,
// so it gets them as strings with a random mark.
func readTOML(text []byte) (*value, error) {
	if err := checkTOMLDepth(text); err != nil {
		return nil, err
	}
	if _, err := toml.Decode(string(text), new(map[string]any)); err != nil {
		return nil, explain(err, text)
	}
	mark := rand.Text()
	var tree map[string]any
	_, err := toml.Decode(markLiterals(string(text), mark), &tree)
	return fromTOML(tree, mark), err
}

func markLiterals(text, mark string) string {
	open, valueNext := "", false // open has a bracket for each array and inline table
	return tomlToken().ReplaceAllStringFunc(text, func(token string) string {
		switch token[0] {
		case '#':
		case '=':
			valueNext = true
		case '[', '{':
			if valueNext { // otherwise a table's name follows
				open, valueNext = open+token, token == "["
			}
		case ']', '}':
			open, valueNext = open[:max(0, len(open)-1)], false
		case ',':
			valueNext = strings.HasSuffix(open, "[")
		default:
			if valueNext && token[0] != '"' && token[0] != '\'' {
				token = `"` + mark + token + `"`
			}
			valueNext = false
		}
		return token
	})
}

// fromTOML converts what the library has read. It tells neither lines nor the order within a table.
func fromTOML(decoded any, mark string) *value {
	v := &value{kind: list}
	switch d := decoded.(type) {
	case string:
		text, marked := strings.CutPrefix(d, mark)
		if v.kind, v.text = quoted, text; marked {
			v.kind, v.inJSON = literal, numberInJSON(text)
		}
	case map[string]any:
		v.kind = mapping
		for _, name := range slices.Sorted(maps.Keys(d)) {
			e := fromTOML(d[name], mark)
			e.name = name
			v.elements = append(v.elements, e)
		}
	case []any:
		for _, e := range d {
			v.elements = append(v.elements, fromTOML(e, mark))
		}
	case []map[string]any:
		for _, table := range d {
			v.elements = append(v.elements, fromTOML(table, mark))
		}
	}
	return v
}

// numberInJSON respells a number such as 1_000 or 0xff; it returns "" for anything else.
func numberInJSON(text string) string {
	if n, err := strconv.ParseInt(text, 0, 64); err == nil {
		return strconv.FormatInt(n, 10)
	}
	if text = strings.ReplaceAll(strings.TrimPrefix(text, "+"), "_", ""); json.Valid([]byte(text)) {
		return text
	}
	return ""
}

package ctl

import (
	"crypto/rand"
	"regexp"
	"strings"

	"github.com/BurntSushi/toml"
)

// tomlToken matches the tokens of valid TOML.
var tomlToken = regexp.MustCompile(`(?s)#[^\n]*` +
	`|"""(?:\\.|[^\\])*?"{3,5}|'''.*?'{3,5}|"(?:\\.|[^"\\])*"|'[^']*'` +
	`|(?:\d{4}-\d\d-\d\d \d)?[\w.:+-]+|[][{}=,]`)

// tomlExact matches the values that the library keeps exactly: strings, booleans and integers.
var tomlExact = regexp.MustCompile(`^(["']|true|false|0[xob]|[+-]?[\d_]+$)`)

// fromTOML keeps floats, dates and times as they are written. The library does not tell their text,
// so it gets them as strings with a random mark.
func fromTOML(text string) (any, error) {
	if _, err := toml.Decode(text, new(map[string]any)); err != nil {
		return nil, err
	}
	mark := rand.Text()
	var tree map[string]any
	_, err := toml.Decode(markLiterals(text, mark), &tree)
	return unmarkLiterals(tree, mark), err
}

func markLiterals(text, mark string) string {
	open, valueNext := "", false // open has a bracket for each array and inline table
	return tomlToken.ReplaceAllStringFunc(text, func(token string) string {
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
			if valueNext && !tomlExact.MatchString(token) {
				token = `"` + mark + strings.ReplaceAll(strings.TrimPrefix(token, "+"), "_", "") + `"`
			}
			valueNext = false
		}
		return token
	})
}

func unmarkLiterals(value any, mark string) any {
	switch v := value.(type) {
	case string:
		if text, marked := strings.CutPrefix(v, mark); marked {
			return literal(text)
		}
	case map[string]any:
		for name := range v {
			v[name] = unmarkLiterals(v[name], mark)
		}
	case []any:
		for i := range v {
			v[i] = unmarkLiterals(v[i], mark)
		}
	case []map[string]any:
		for _, table := range v {
			unmarkLiterals(table, mark)
		}
	}
	return value
}

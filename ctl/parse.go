package ctl

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"pando/client"
)

// parseItems reads a file that `import` and `diff` take, whichever of these it is: an answer of the API, as
// `export` or curl saves it; a list of {"key":...,"value":...}; nested JSON, YAML or TOML. from is the
// directory that it is of, "/" if it does not say.
func parseItems(text []byte) (from string, items []item, err error) {
	text = bytes.TrimPrefix(text, []byte("\xef\xbb\xbf"))
	if isSpace(text) {
		return "", nil, errors.New("nothing in it")
	}
	switch first := bytes.TrimLeft(text, " \t\r\n")[0]; {
	case first == '{' || first == '[' && json.Valid(text):
		return parseJSON(text)
	case looksLikeTOML(text):
		tree, err := fromTOML(string(text))
		if err != nil {
			return "", nil, err
		}
		return nested(tree)
	}
	return parseYAML(text)
}

// yamlOrigin is the first line of an export in YAML, whose names are relative to that directory.
const yamlOrigin = "# pando export of %q\n"

func parseYAML(text []byte) (from string, items []item, err error) {
	document, err := onlyDocument(text)
	if err == nil {
		err = document.Decode(new(any)) // finds anchors that contain themselves
	}
	if err != nil {
		return "", nil, err
	}
	tree, err := fromYAML(document)
	if err != nil {
		return "", nil, err
	}
	from, items, err = nested(tree)
	_, _ = fmt.Fscanf(bytes.NewReader(text), yamlOrigin, &from) // other files are of the root
	from = path.Join("/", from)
	return from, move(items, "/", from), err
}

// onlyDocument reads a YAML file to its end. It refuses a further document unless that is empty.
func onlyDocument(text []byte) (*yaml.Node, error) {
	decoder := yaml.NewDecoder(bytes.NewReader(text))
	var first, next yaml.Node
	err := decoder.Decode(&first)
	for err == nil {
		if err = decoder.Decode(&next); err == nil && next.Content[0].ShortTag() != "!!null" {
			err = fmt.Errorf("line %d: a second document begins; a file may have only one", next.Line)
		}
	}
	if err != io.EOF {
		return nil, err
	}
	return &first, nil
}

// looksLikeTOML: YAML has no lines of the form name = value, and no [section] before them.
func looksLikeTOML(text []byte) bool {
	for line := range bytes.Lines(text) {
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' {
			continue
		}
		name, _, assigned := bytes.Cut(line, []byte("="))
		return line[0] == '[' || assigned && !bytes.ContainsAny(name, ":")
	}
	return false
}

func parseJSON(text []byte) (string, []item, error) {
	var answer struct {
		Action    string       `json:"action"`
		Node      *client.Node `json:"node"`
		ErrorCode int          `json:"errorCode"`
		Message   string       `json:"message"`
	}
	if json.Unmarshal(text, &answer) == nil {
		switch {
		case answer.ErrorCode != 0 && answer.Message != "":
			return "", nil, fmt.Errorf("it has an error of the server, no keys: %d: %s", answer.ErrorCode, answer.Message)
		case answer.Action != "" && answer.Node != nil:
			answer.Node.Decode()
			items := itemsOf(answer.Node)
			return items[0].Key, items, nil
		}
	}
	var list []item
	if json.Unmarshal(text, &list) == nil {
		return parseList(list)
	}
	numbers := json.NewDecoder(bytes.NewReader(text))
	numbers.UseNumber() // as it is written
	var tree any
	if err := numbers.Decode(&tree); err != nil {
		return "", nil, err
	}
	if rest := bytes.TrimLeft(text[numbers.InputOffset():], " \t\r\n"); len(rest) > 0 {
		line := 1 + bytes.Count(text[:len(text)-len(rest)], []byte("\n"))
		return "", nil, fmt.Errorf("line %d: text follows the end of the JSON value; several keys go into one list", line)
	}
	return nested(tree)
}

func parseList(list []item) (string, []item, error) {
	for i := range list {
		if list[i].Key == "" {
			return "", nil, fmt.Errorf("entry %d of the list has no key", i+1)
		}
		list[i].Key = path.Clean(slashed(list[i].Key))
		if list[i].Value64 != nil {
			list[i].Value, list[i].Value64 = string(list[i].Value64), nil
		}
	}
	slices.SortStableFunc(list, func(a, b item) int { return strings.Compare(a.Key, b.Key) })
	return commonDir(list), list, nil
}

// commonDir is the lowest directory that has all items in it: what --prune may remove is below it.
func commonDir(list []item) string {
	if len(list) == 0 {
		return "/"
	}
	dir := path.Dir(list[0].Key)
	for last := list[len(list)-1].Key; dir != "/" && !strings.HasPrefix(last, dir+"/"); {
		dir = path.Dir(dir)
	}
	return dir
}

// nested turns maps within maps into items, from the root.
func nested(tree any) (string, []item, error) {
	if _, ok := tree.(map[string]any); !ok {
		return "", nil, errors.New("there should be names with values, or a list of keys with values")
	}
	var items []item
	err := flatten("/", tree, &items)
	slices.SortFunc(items, func(a, b item) int { return strings.Compare(a.Key, b.Key) })
	return "/", items, err
}

func flatten(key string, value any, to *[]item) error {
	children, isDir := value.(map[string]any)
	if !isDir {
		text, err := scalar(value)
		*to = append(*to, item{Key: key, Value: text})
		return err
	}
	*to = append(*to, item{Key: key, Dir: true})
	for name, child := range children {
		if strings.Trim(name, "/") == "" {
			return fmt.Errorf("a name in %s is empty", key)
		}
		if err := flatten(path.Join(key, name), child, to); err != nil {
			return err
		}
	}
	return nil
}

// literal is a number, a boolean or a date as a file spells it.
type literal string

// MarshalJSON is used within lists. A spelling that JSON does not have becomes a string.
func (l literal) MarshalJSON() ([]byte, error) {
	if lower := strings.ToLower(string(l)); lower == "true" || lower == "false" {
		return []byte(lower), nil
	}
	if json.Valid([]byte(l)) {
		return []byte(l), nil
	}
	return json.Marshal(string(l))
}

// scalar is a value as text: a string as it is, everything else as JSON has it, arrays too.
func scalar(value any) (string, error) {
	switch v := value.(type) {
	case string:
		return v, nil
	case literal:
		return string(v), nil
	case []byte:
		return string(v), nil
	case nil:
		return "", nil
	}
	text, err := json.Marshal(value)
	return strings.Trim(string(text), `"`), err
}

// fromYAML keeps numbers, booleans and dates as they are written: 1.10 is a version, not 1.1.
func fromYAML(n *yaml.Node) (any, error) {
	switch n.Kind {
	case yaml.DocumentNode:
		return fromYAML(n.Content[0])
	case yaml.AliasNode:
		return fromYAML(n.Alias)
	case yaml.ScalarNode:
		switch n.ShortTag() {
		case "!!binary":
			var decoded string
			err := n.Decode(&decoded)
			return []byte(decoded), err
		case "!!null":
			return nil, nil
		case "!!int", "!!float", "!!bool":
			return literal(n.Value), nil
		}
		return n.Value, nil
	case yaml.SequenceNode:
		list := make([]any, len(n.Content))
		for i, element := range n.Content {
			var err error
			if list[i], err = fromYAML(element); err != nil {
				return nil, err
			}
		}
		return list, nil
	}
	return mappingFromYAML(n)
}

// mappingFromYAML takes merged mappings (<<: *other) first: what stands in n itself wins.
func mappingFromYAML(n *yaml.Node) (any, error) {
	tree := map[string]any{}
	for _, merged := range []bool{true, false} {
		for i := 0; i+1 < len(n.Content); i += 2 {
			key := n.Content[i]
			if (key.ShortTag() == "!!merge") != merged {
				continue
			}
			value, err := fromYAML(n.Content[i+1])
			if err != nil {
				return nil, err
			}
			if !merged {
				tree[key.Value] = value
				continue
			}
			others, isList := value.([]any)
			if !isList {
				others = []any{value}
			}
			for _, other := range slices.Backward(others) { // the first of a list wins
				if m, ok := other.(map[string]any); ok {
					maps.Copy(tree, m)
				}
			}
		}
	}
	return tree, nil
}

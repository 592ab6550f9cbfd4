// Package keyfile reads the files that `pando import` and `pando diff` take, but for those
// that only the v3 API has (see package v3file).
//
// A file is read whole and as it was written, or it is refused with the line and the cause. No value
// passes through a number or a date. A file's contents tell its format.
//
// # Files
//
//	keyfile.go  which format a file has; the checks that hold for all of them
//	text.go     encodings, and what is left from copying out of a web page
//	value.go    the tree that each format is read into
//	json.go     JSON, also with comments, and JSON Lines
//	yaml.go     YAML
//	toml.go     TOML
//	entries.go  keys from answers of the API and from lists
//	consul.go   lists that Consul has written
//	answers.go  answers that are errors, or lack keys or values
//	nested.go   keys from names within names
//	depth.go    the limit of nesting
//	large.go    exports of any size; largeyaml.go has those in YAML
//	access.go   the users and roles of `pando auth import` and `pando auth export`
package keyfile

import (
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// File is what a file says.
type File struct {
	Dir  string // the directory that it describes; "/" if it does not say
	Keys []Key  // sorted, so a directory comes before what is in it
	// Origin says that the file is an export in YAML, whose first line names Dir.
	Origin bool
	// Tree says that the file is the node Dir with the nodes in it, as the API and an export write it.
	Tree bool
	// Ignored names the first few fields of entries that mean nothing here. The user has to be told.
	Ignored []string
	// Consul says that the file is Consul's, and that its values were decoded. The user has to be told.
	Consul bool
	// Partial says which keys the server has left out, as the end of a sentence about the file; or "".
	Partial string
	// Unopened are the directories of a listing that may not be recursive. They look like empty ones.
	Unopened []string

	answer    bool // the tree is in an answer
	recursive bool // a subdirectory has nodes
	survey    Survey
}

// Key is a key or a directory.
type Key struct {
	Name, Value string
	Dir         bool
	TTL         int64  // seconds; 0 is permanent
	Modified    uint64 // its index, in a saved answer

	line    int
	written string // the name as an entry spells it
}

// Origin returns the first line of an export in YAML, whose names are relative to that directory.
func Origin(dir string) string { return "# pando export of " + strconv.Quote(dir) + "\n" }

// lazy compiles a pattern when it is first used, which in a server is never.
func lazy(pattern string) func() *regexp.Regexp {
	return sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(pattern) })
}

var originLine = lazy(`\A(?:\s|#.*\n|---)*?# pando export of (".*")[ \t]*\r?\n`)

// Parse reads an answer of the API, a list of {"key":...,"value":...}, or nested JSON, YAML or TOML.
func Parse(text []byte) (*File, error) { return parse(text, false) }

// ParseFlat is Parse for the v3 API, where the keys of a list stay as they are written and may lie
// below one another. Dir is empty if one of them is no clean path.
func ParseFlat(text []byte) (*File, error) { return parse(text, true) }

func parse(text []byte, flat bool) (*File, error) {
	text, err := PlainText(text)
	if err != nil {
		return nil, err
	}
	origin := ""
	if found := originLine().FindSubmatch(text); found != nil {
		origin, _ = strconv.Unquote(string(found[1])) // otherwise it is a comment like any other
	}
	f, err := read(text, origin)
	if err == nil {
		err = f.survey.Err()
	}
	if err != nil {
		return nil, err
	}
	f.Origin = origin != ""
	if f.recursive {
		f.Unopened = nil
	}
	for i, k := range f.Keys {
		if flat && k.written != "" && k.written != k.Name {
			f.Keys[i].Name, f.Dir = k.written, ""
		}
	}
	slices.SortStableFunc(f.Keys, func(a, b Key) int { return strings.Compare(a.Name, b.Name) })
	return f, f.check(flat)
}

var (
	// firstLine matches the first line that is no comment, up to a length that tells the format.
	firstLine   = lazy(`\A(?:[\s\x{a0}]|#[^\r\n]*[\r\n])*([^#\s\x{a0}][^\r\n]{0,999})`)
	tomlTable   = lazy(`^\[\[?(?:[^][{}"',]|"[^"]*"|'[^']*')+\]\]?\s*(?:#.*)?$`)
	tomlPair    = lazy(`^(?:[^:"'=]|"[^"]*"|'[^']*')+=`)
	yamlStart   = lazy(`^(?:(?:\[?\{\s*)?[^\s"']+:|-)(?:\s|$)`)
	jsonComment = lazy(`^/[/*]`)
)

// formatOf chooses the format by the first line.
func formatOf(text []byte) (string, error) {
	found := firstLine().FindSubmatchIndex(text)
	if found == nil {
		return "", errors.New("nothing in it")
	}
	switch line, rest := text[found[2]:found[3]], text[found[2]:]; {
	case tomlTable().Match(line) && !json.Valid(rest):
	case jsonComment().Match(line), (line[0] == '{' || line[0] == '[') && !yamlStart().Match(line):
		return "JSON", nil
	case !tomlPair().Match(line) || yamlStart().Match(line):
		return "YAML", nil
	}
	return "TOML", nil
}

func read(text []byte, origin string) (*File, error) {
	format, err := formatOf(text)
	readTree := readYAML
	switch {
	case err != nil:
		return nil, err
	case origin != "":
		format = "YAML"
	case format == "JSON":
		f, err := fromJSON(text)
		return f, namingFormat(err, format)
	case format == "TOML":
		readTree = readTOML
	}
	tree, err := readTree(text)
	switch {
	case err != nil:
		return nil, namingFormat(err, format)
	case tree.kind == list:
		return fromEntries(tree.elements)
	case origin != "":
	case tree.field("action") != nil && isAnswer(tree): // converted from JSON
		return fromAnswer(tree)
	default:
		if err := checkOtherAnswers(tree); err != nil {
			return nil, err
		}
	}
	return fromNested(tree, path.Join("/", origin))
}

// check refuses keys that cannot all be written. It drops those that only repeat another.
func (f *File) check(flat bool) error {
	var above valuesAbove
	kept := f.Keys[:0]
	for _, k := range f.Keys {
		if k.Name == "/" && !k.Dir && !flat {
			return at(k.line, "/ is a directory, and cannot have a value")
		}
		if n := len(kept); n > 0 && kept[n-1].Name == k.Name {
			if first := kept[n-1]; first.Dir != k.Dir || first.Value != k.Value || first.TTL != k.TTL {
				return at(k.line, "%q is given twice%s", k.Name, alsoAt(first.line))
			}
			continue
		}
		if value, found := above.next(k); found && !flat {
			return at(k.line, "%q cannot be both the directory of %q and a key with a value%s", value.Name, k.Name, alsoAt(value.line))
		}
		kept = append(kept, k)
	}
	f.Keys = kept
	return nil
}

// valuesAbove has the earlier keys with values that the current key begins with.
type valuesAbove []Key

// next takes keys in their order, each name once. It returns the key with a value that k lies below.
func (v *valuesAbove) next(k Key) (above Key, found bool) {
	for len(*v) > 0 && !strings.HasPrefix(k.Name, (*v)[len(*v)-1].Name) {
		*v = (*v)[:len(*v)-1]
	}
	for _, above := range *v {
		if k.Name[len(above.Name)] == '/' {
			return above, true
		}
	}
	if !k.Dir {
		*v = append(*v, Key{Name: k.Name, line: k.line})
	}
	return Key{}, false
}

// at is an error at a line, which is 0 where the format's library does not tell it.
func at(line int, format string, args ...any) error {
	if line == 0 {
		return fmt.Errorf(format, args...)
	}
	return fmt.Errorf("line %d: %s", line, fmt.Sprintf(format, args...))
}

func alsoAt(line int) string {
	if line == 0 {
		return ""
	}
	return fmt.Sprintf(" (line %d)", line)
}

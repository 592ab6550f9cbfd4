package v3file

import (
	"bytes"
	"cmp"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"pando/client"
	"pando/internal/keyspace"
)

// File is a file that has been read to its end once, without a fault.
type File struct {
	Dir     string // the directory that it is of
	Whole   bool   // it says so itself; otherwise Dir is what its keys have in common
	Partial bool   // it says that the server had more keys
	Count   int
	Nodes   keyspace.Nodes // sorted; may read the file again
}

// Kind is what the beginning of a file says about it.
type Kind int

// The kinds of files.
const (
	Other   Kind = iota // not for this package
	List                // a list of keys, which may be of either API
	Etcdctl             // what `etcdctl get -w json` prints
	Export              // what WriteJSON writes
	YAML                // what WriteYAML writes
)

const byteOrderMark = "\xef\xbb\xbf"

// KindOf looks at the beginning of a file.
func KindOf(content *io.SectionReader) Kind {
	head, _ := io.ReadAll(io.LimitReader(rewound(content), 4096)) // whoever reads the file gets the error
	if bytes.HasPrefix(head, []byte(yamlHead)) {
		return YAML
	}
	head = bytes.Join(bytes.Fields(head), nil)
	for kind, pattern := range map[Kind]string{
		List:    `^\[[{\]]`,
		Export:  `^\{("action":"\w*",)?"api":"v3"`,
		Etcdctl: `^\{("count":"?\d+"?,)?"header":\{"(cluster_id|revision)":`,
	} {
		if regexp.MustCompile(pattern).Match(head) {
			return kind
		}
	}
	return Other
}

// rewound reads a file from its beginning, after a byte order mark.
func rewound(content *io.SectionReader) *io.SectionReader {
	var start [len(byteOrderMark)]byte
	skip := int64(0)
	if n, _ := content.ReadAt(start[:], 0); string(start[:n]) == byteOrderMark {
		skip = int64(n)
	}
	return io.NewSectionReader(content, skip, content.Size()-skip)
}

// Read checks a file of any kind but Other. An error names the line.
func Read(content *io.SectionReader) (*File, error) {
	kind := KindOf(content)
	if kind == YAML {
		return readYAML(content)
	}
	f, sorted, valued := &File{}, true, false
	var lowest []string // the two lowest keys
	highest := ""
	err := scan(content, kind, f, func(n *client.Node) error {
		if f.Whole && !keyspace.Within(n.Key, f.Dir) {
			return fmt.Errorf("%s is not in %s, which the file is of", keyspace.Printable(n.Key), keyspace.Printable(f.Dir))
		}
		sorted = sorted && n.Key > highest
		lowest, highest, valued = append(lowest, n.Key), max(highest, n.Key), valued || n.Value != ""
		slices.Sort(lowest)
		lowest = lowest[:min(2, len(lowest))]
		f.Count++
		return nil
	})
	if err != nil {
		return nil, err
	}
	if kind == Etcdctl && f.Count > 0 && !valued {
		return nil, errors.New("no key has a value, as after etcdctl's --keys-only; pando export --v3 keeps empty values")
	}
	if !f.Whole {
		f.Dir = commonDir(lowest, highest)
	}
	f.Nodes = func(yield func(*client.Node, error) bool) {
		err := scan(content, kind, &File{}, func(n *client.Node) error {
			if !yield(n, nil) {
				return errStop
			}
			return nil
		})
		if err != nil && !errors.Is(err, errStop) {
			yield(nil, err)
		}
	}
	if sorted {
		return f, nil
	}
	all, err := keyspace.Collect(f.Nodes)
	f.Nodes = keyspace.Each(keyspace.Sort(all))
	return f, err
}

var errStop = errors.New("stopped")

// commonDir is the lowest directory that has all keys in it, given the two lowest and the highest.
func commonDir(lowest []string, highest string) string {
	if len(lowest) == 0 {
		return keyspace.Root
	}
	first := lowest[0]
	if len(lowest) > 1 && strings.HasPrefix(lowest[1], first+"/") && strings.HasPrefix(highest, first+"/") {
		return first
	}
	for end := len(first) - 1; end > 0; end-- {
		if first[end] == '/' && first[end-1] != '/' && strings.HasPrefix(highest, first[:end+1]) {
			return first[:end]
		}
	}
	return keyspace.Root
}

// scanner walks through a file in JSON, and holds one node at a time.
type scanner struct {
	*json.Decoder
	kind  Kind
	file  *File
	visit func(*client.Node) error
}

func scan(content *io.SectionReader, kind Kind, f *File, visit func(*client.Node) error) error {
	s := scanner{json.NewDecoder(rewound(content)), kind, f, visit}
	var err error
	if kind == List {
		err = s.list()
	} else {
		err = s.object(s.topField)
	}
	if err == nil {
		if _, end := s.Token(); end != io.EOF {
			err = errors.New("text follows the end of the JSON value")
		}
	}
	if err == nil || errors.Is(err, errStop) {
		return err
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		err = errors.New("the file ends too early")
	}
	s.More() // skips the blanks in front of what is wrong
	lines := lineCounter(1)
	_, _ = io.CopyN(&lines, rewound(content), s.InputOffset()) // it has just been read
	return fmt.Errorf("line %d: %w", lines, err)
}

type lineCounter int

func (c *lineCounter) Write(text []byte) (int, error) {
	*c += lineCounter(bytes.Count(text, []byte("\n")))
	return len(text), nil
}

func (s *scanner) expect(delimiter json.Delim) error {
	token, err := s.Token()
	if err == nil && token != delimiter {
		err = fmt.Errorf("there should be %s", delimiter)
	}
	return err
}

// object calls field to read the value of each name.
func (s *scanner) object(field func(name string) error) error {
	err := s.expect('{')
	for err == nil && s.More() {
		var name json.Token
		if name, err = s.Token(); err == nil {
			err = field(fmt.Sprint(name))
		}
	}
	if err != nil {
		return err
	}
	return s.expect('}')
}

func (s *scanner) topField(name string) error {
	switch name {
	case "node":
		return s.object(s.dirField)
	case "kvs":
		return s.list()
	case "more":
		return s.Decode(&s.file.Partial)
	case "action", "api", "revision", "header", "count":
		return s.Decode(new(json.RawMessage))
	}
	return fmt.Errorf("unknown field %q", name)
}

func (s *scanner) dirField(name string) error {
	switch name {
	case "nodes":
		if s.file.Whole = true; s.file.Dir == "" {
			return errors.New(`the directory's "key" has to come before its "nodes"`)
		}
		return s.list()
	case "dir":
		return s.Decode(new(bool))
	case "key":
		return s.Decode(&s.file.Dir)
	case "key64":
		var key []byte
		err := s.Decode(&key)
		s.file.Dir = string(key)
		return err
	}
	return fmt.Errorf("unknown field %q", name)
}

func (s *scanner) list() error {
	err := s.expect('[')
	for err == nil && s.More() {
		n := &client.Node{}
		err = s.object(func(name string) error { return s.nodeField(n, name) })
		if err == nil && n.Key == "" {
			err = errors.New("an entry has no key")
		}
		if err == nil {
			err = s.visit(n)
		}
	}
	if err != nil {
		return err
	}
	return s.expect(']')
}

func (s *scanner) nodeField(n *client.Node, name string) error {
	var raw json.RawMessage
	if err := s.Decode(&raw); err != nil || string(raw) == "null" {
		return err
	}
	text, err := textOf(raw)
	if err == nil && (strings.HasSuffix(name, "64") || s.kind == Etcdctl && (name == "key" || name == "value")) {
		var decoded []byte
		decoded, err = base64.StdEncoding.DecodeString(text)
		text = string(decoded)
	}
	switch {
	case err != nil:
	case name == "key" || name == "key64":
		n.Key = cmp.Or(text, n.Key)
	case name == "value" || name == "value64":
		n.Value = cmp.Or(text, n.Value)
	case name == "dir":
		n.Dir, err = strconv.ParseBool(text)
	case name == "lease":
		n.Lease, err = strconv.ParseInt(text, 10, 64)
	case name == "ttl":
		if n.TTL, err = strconv.ParseInt(text, 10, 64); err != nil || n.TTL < 0 {
			err = errors.New("it has to be a number of seconds")
		}
	case name == "modifiedIndex", name == "createdIndex", name == "expiration",
		name == "create_revision", name == "mod_revision", name == "version":
	default:
		return fmt.Errorf("unknown field %q", name)
	}
	if err != nil {
		return fmt.Errorf("field %q: %w", name, err)
	}
	return nil
}

// textOf is a string as it is, and any other value as JSON.
func textOf(raw json.RawMessage) (text string, err error) {
	if !utf8.Valid(raw) {
		return "", errors.New("it is not UTF-8; such bytes go into key64 or value64")
	}
	if raw[0] == '"' {
		err = json.Unmarshal(raw, &text)
		return text, err
	}
	var compact bytes.Buffer
	err = json.Compact(&compact, raw)
	return compact.String(), err
}

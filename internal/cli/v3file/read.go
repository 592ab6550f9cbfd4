package v3file

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"

	"pando/client"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
)

// File is a file that has been read to its end once, without a fault.
type File struct {
	Dir   string // the directory that it is of
	Whole bool   // it says so itself; otherwise Dir is what its keys have in common
	// Export says that the file has all of Dir. Unlike Whole, it is also true of v2's root and of v2's YAML.
	Export bool
	// WithoutTTLs says that the file is an export in YAML, which does not tell which keys expire.
	WithoutTTLs bool
	Count       int
	Nodes       keyspace.Nodes // sorted; may read the file again
	// Partial and Unopened are those of keyfile.File.
	Partial  string
	Unopened []string

	// Range is set for an answer of the v3 API, which does not say what range was asked for.
	Range struct {
		Revision uint64
		Key      string // one of its keys, and the revision that created it
		Created  uint64
	}

	counted  int64 // how many keys the server had
	prefixed bool  // the web page has exported it, with all values
	survey   keyfile.Survey
}

const byteOrderMark = "\xef\xbb\xbf"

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
	f, sorted, outside, dirFirst := &File{}, true, false, false
	lowest, highest := "", ""
	err := scan(content, kind, f, func(n *client.Node) error {
		dirFirst = f.Dir != ""
		if outside = outside || dirFirst && !keyspace.Within(n.Key, f.Dir); outside && f.Whole {
			return f.errOutside(n.Key)
		}
		sorted = sorted && n.Key > highest
		lowest, highest = min(cmp.Or(lowest, n.Key), n.Key), max(highest, n.Key)
		f.Count++
		return nil
	})
	if err == nil {
		err = f.checkAnswer(kind)
	}
	if err != nil {
		return nil, err
	}
	if f.Dir == "" || outside {
		f.Dir = CommonDir(lowest, highest)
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
	if f.Whole && !dirFirst { // its keys came before its name
		for n, err := range f.Nodes {
			if err == nil && !keyspace.Within(n.Key, f.Dir) {
				err = f.errOutside(n.Key)
			}
			if err != nil {
				return nil, err
			}
		}
	}
	if sorted {
		return f, nil
	}
	return f, f.sort()
}

func (f *File) errOutside(key string) error {
	return fmt.Errorf("%s is not in %s, the directory that the file covers",
		keyspace.Printable(key), keyspace.Printable(f.Dir))
}

// checkAnswer refuses an answer without keys or values, and notes if it lacks some keys.
func (f *File) checkAnswer(kind Kind) error {
	switch {
	case f.Whole && f.Dir == "":
		return errors.New(`the directory has no "key"`)
	case f.prefixed:
		return nil
	case f.counted > 0 && f.Count == 0:
		return errors.New("it has only the number of keys, as after etcdctl's --count-only")
	case f.counted > int64(f.Count):
		f.Partial = cmp.Or(f.Partial, fmt.Sprintf("has only %d of the %d keys that it counts", f.Count, f.counted))
	case kind == Etcdctl && f.Count == 0:
		f.Partial = "has no keys, and does not say which were asked for"
	}
	return f.survey.Err()
}

func (f *File) sort() error {
	all, err := keyspace.Collect(f.Nodes)
	all = keyspace.Sort(all)
	for i := 1; i < len(all); i++ {
		if all[i].Key == all[i-1].Key {
			return fmt.Errorf("%s is given twice", keyspace.Printable(all[i].Key))
		}
	}
	f.Nodes = keyspace.Each(all)
	return err
}

var errStop = errors.New("stopped")

// CommonDir is the lowest directory that has two keys, and so all between them, below it.
func CommonDir(lowest, highest string) string {
	common := 0
	for common < min(len(lowest), len(highest)) && lowest[common] == highest[common] {
		common++
	}
	return above(lowest[:common], 1)
}

// above is the directory that a key lies so many levels below.
func above(key string, level int) string {
	if level == 0 {
		return key
	}
	for ; level > 0 && key != ""; level-- {
		key = key[:max(0, strings.LastIndexByte(key, '/'))]
	}
	if key == "" || strings.HasSuffix(key, "/") {
		key += "/"
	}
	return key
}

// scanner walks through a file in JSON, and holds one node at a time.
type scanner struct {
	*json.Decoder
	kind  Kind
	file  *File
	visit func(*client.Node) error
	// nodeEnd is the offset after the node that is being checked, or 0.
	nodeEnd int64
}

func scan(content *io.SectionReader, kind Kind, f *File, visit func(*client.Node) error) error {
	s := scanner{Decoder: json.NewDecoder(rewound(content)), kind: kind, file: f, visit: visit}
	s.DisallowUnknownFields()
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
	err = keyfile.WithDepthLimit(err)
	s.More() // skips the blanks in front of what is wrong
	lines := lineCounter(1)
	_, _ = io.CopyN(&lines, rewound(content), cmp.Or(s.nodeEnd, s.InputOffset())) // it has just been read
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

func (s *scanner) topField(name string) (err error) {
	switch name {
	case "node":
		return s.object(s.dirField)
	case "kvs":
		return s.list()
	case "more":
		var more bool
		if err = s.Decode(&more); more {
			s.file.Partial = keyfile.FirstKeys
		}
		return err
	case "count":
		var count field
		if err = s.Decode(&count); err == nil {
			s.file.counted, err = count.number(name)
		}
		return err
	case "prefix":
		var prefix []byte
		err = s.Decode(&prefix)
		s.file.Dir, s.file.prefixed = cmp.Or(string(prefix), keyspace.Root), true
		s.file.Whole = string(prefix) != "/" // the root also has the keys without a slash
		return err
	case "header":
		var header map[string]json.RawMessage
		err = s.Decode(&header)
		s.file.Range.Revision, _ = strconv.ParseUint(strings.Trim(string(header["revision"]), `"`), 10, 64)
		return err
	case "action", "api", "revision":
		return s.Decode(new(json.RawMessage))
	}
	return fmt.Errorf("unknown field %q", name)
}

func (s *scanner) dirField(name string) error {
	switch name {
	case "nodes":
		s.file.Whole = true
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
	for first := true; err == nil && s.More(); first = false {
		var raw entry
		err = s.Decode(&raw)
		if _, wrong := errors.AsType[*json.UnmarshalTypeError](err); wrong {
			err = errors.New(`each entry of the list has to be {"key":...,"value":...}`)
		}
		s.nodeEnd = s.InputOffset()
		if _, broken := errors.AsType[*json.SyntaxError](err); broken {
			s.nodeEnd = 0
		}
		if err == nil {
			err = s.node(&raw, first)
		}
	}
	if err != nil {
		return err
	}
	s.nodeEnd = 0
	return s.expect(']')
}

func (s *scanner) node(raw *entry, first bool) error {
	ofV3 := raw.CreateRevision.set || raw.ModRevision.set
	listed := s.kind != List || ofV3 || raw.ModifiedIndex.set || raw.CreatedIndex.set
	valued := raw.Value.text != "" || raw.Value64.set || raw.Value.set && s.kind != Etcdctl
	n, err := raw.node(s.kind == Etcdctl)
	switch {
	case err != nil:
		return err
	case listed && n.Dir:
		s.file.Partial = "is a listing with directories, not an export"
	case listed:
		s.file.survey.Value(valued)
	}
	if created, _ := raw.CreateRevision.number("create_revision"); first {
		s.file.Range.Key, s.file.Range.Created = n.Key, uint64(created)
	}
	if ofV3 && s.kind == List {
		s.file.survey.V3Key(n.Key)
	}
	if first && raw.Level.text != "" && s.kind == List {
		level, err := raw.Level.number("level")
		if err != nil {
			return err
		}
		s.file.Dir = above(n.Key, int(level))
	}
	return s.visit(n)
}

package v3file

import (
	"bufio"
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"pando/client"
	"pando/internal/cli/keyfile"
	"pando/internal/cli/keyspace"
)

const (
	// yamlHead begins the comment at the top, which ends with the quoted name of the directory.
	yamlHead = "# pando export --v3 of "
	// yamlSelf is the name of the key that has the name of the exported directory.
	yamlSelf = "/"
	// yamlIndent is added at each level.
	yamlIndent = "    "
	// maxYAMLDepth is how far names are nested. Deeper ones keep their slashes.
	maxYAMLDepth = 50
	// maxSimpleKey is below the 1,024 characters from which YAML wants "? " in front of a name.
	maxSimpleKey = 1000
)

// WriteYAML writes a recursive listing of either API as nested mappings, and returns how many nodes
// lose their TTL or lease. The name of a directory ends with a slash where it is also the name of a key.
func WriteYAML(w *bufio.Writer, l *keyspace.Listing, v3 bool) (expiring int, err error) {
	if v3 {
		fmt.Fprintf(w, "%s%q\n", yamlHead, l.Node.Key)
	} else {
		fmt.Fprint(w, keyfile.Origin(cmp.Or(l.Node.Key, keyspace.Root))) // the root has no name in an answer
	}
	if keyspace.Expires(cmp.Or(l.Self, l.Node)) {
		expiring++
	}
	if l.Self != nil {
		err = writeYAMLEntry(w, keyspace.Entry{Node: l.Self, Name: yamlSelf, Depth: 1})
	} else if l.Count == 0 || (!v3 && l.Count == 1) { // v2 counts the directory
		fmt.Fprintln(w, "{}")
	}
	deepest := 0 // the length of the prefix of the deepest mapping
	for e, failed := range l.Below {
		if failed != nil {
			fmt.Fprintln(w, "] the export has failed here") // is no YAML, so nobody imports the part
			return expiring, failed
		}
		if keyspace.Expires(e.Node) {
			expiring++
		}
		e.Full = e.Full || (v3 && e.Dir)
		switch {
		case e.Depth < maxYAMLDepth:
			deepest = len(e.Key) + 1
		case e.Full:
			continue
		default:
			e.Name, e.Depth = e.Key[deepest:], maxYAMLDepth
		}
		if err := writeYAMLEntry(w, e); err != nil {
			return expiring, err
		}
	}
	return expiring, err
}

func writeYAMLEntry(w io.Writer, e keyspace.Entry) error {
	if e.Dir && (e.Twin || e.Name == "/") {
		e.Name += "/"
	}
	indent, name, value := strings.Repeat(yamlIndent, e.Depth-1), yamlScalar(e.Name), ""
	if len(name) > maxSimpleKey {
		name = "? " + name + "\n" + indent
	}
	switch {
	case e.Full:
	case e.Dir:
		value = " {}"
	case fitsBlock(e.Value):
		value = " " + yamlBlock(e.Value, indent+yamlIndent)
	default:
		value = " " + yamlScalar(e.Value)
	}
	_, err := fmt.Fprintf(w, "%s%s:%s\n", indent, name, value)
	return err
}

// fitsBlock reports whether text has several lines that a block keeps exactly, even in an editor
// that trims the ends of lines and files.
func fitsBlock(text string) bool {
	body := strings.TrimSuffix(text, "\n")
	unprintable := func(r rune) bool { return r != '\n' && r != '\t' && !unicode.IsPrint(r) }
	return strings.Contains(body, "\n") && body == strings.TrimSpace(body) &&
		!strings.Contains(body, " \n") && !strings.Contains(body, "\t\n") &&
		utf8.ValidString(body) && !strings.ContainsFunc(body, unprintable)
}

// yamlBlock writes each line of text on a line of its own.
func yamlBlock(text, indent string) string {
	body, endsLine := strings.CutSuffix(text, "\n")
	lines := []string{"|-"}
	if endsLine {
		lines[0] = "|"
	}
	for line := range strings.SplitSeq(body, "\n") {
		lines = append(lines, strings.TrimRight(indent+line, " "))
	}
	return strings.Join(lines, "\n")
}

// yamlScalar writes any bytes on one line, and as a string for every version of YAML.
func yamlScalar(text string) string {
	const letters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ_/"
	words := []string{"y", "n", "yes", "no", "on", "off", "true", "false", "null"}
	switch {
	case !utf8.ValidString(text):
		return "!!binary " + base64.StdEncoding.EncodeToString([]byte(text))
	case text != "" && strings.Contains(letters, text[:1]) && strings.Trim(text, letters+"0123456789.-") == "" &&
		!slices.ContainsFunc(words, func(word string) bool { return strings.EqualFold(word, text) }):
		return text
	}
	return strconv.Quote(text) // YAML has all of Go's escapes
}

// readYAML reads what WriteYAML has written, also after somebody has edited it.
func readYAML(content *io.SectionReader) (*File, error) {
	lines, head, found := bufio.NewReader(rewound(content)), "", false
	for err := error(nil); !found && err == nil; { // an error shows below
		head, err = lines.ReadString('\n')
		head, found = strings.CutPrefix(strings.TrimSpace(head), yamlHead)
	}
	dir, err := strconv.Unquote(head)
	if err != nil || dir == "" {
		return nil, errors.New("the name of the exported directory has to be in quotes")
	}
	text, err := io.ReadAll(rewound(content))
	if err != nil {
		return nil, err
	}
	var nodes []*client.Node
	lineOf := map[string]int{}
	err = keyfile.WalkYAML(text, func(names []string, value string, line int) error {
		key := yamlKey(dir, names)
		if key == "" {
			return fmt.Errorf("line %d: the key is empty", line)
		}
		if first := lineOf[key]; first != 0 {
			return fmt.Errorf("line %d: %s is also on line %d", line, keyspace.Printable(key), first)
		}
		nodes, lineOf[key] = append(nodes, &client.Node{Key: key, Value: value}), line
		return nil
	})
	if err != nil {
		return nil, err
	}
	return &File{Dir: dir, Whole: true, WithoutTTLs: true, Count: len(nodes), Nodes: keyspace.Each(keyspace.Sort(nodes))}, nil
}

// yamlKey returns the key that nested names stand for in an export of dir.
func yamlKey(dir string, names []string) string {
	prefix, last := keyspace.Prefix(dir), len(names)-1
	for _, name := range names[:last] {
		prefix += strings.TrimSuffix(name, "/") + "/"
	}
	if names[last] == yamlSelf && prefix == dir+"/" {
		return dir
	}
	return prefix + names[last]
}

package config

import (
	"bytes"
	"flag"
	"fmt"
	"io"
	"os"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/transform"
)

// section is a mapping in etcd's configuration file. Its keys are flags without what their names begin with.
type section struct {
	prefix  string
	renamed map[string]string // those that have a flag of another name
}

var sections = map[string]section{
	"client-transport-security": {"", map[string]string{
		"allowed-cn": "client-cert-allowed-cn", "allowed-hostname": "client-cert-allowed-hostname",
		"skip-client-san-verification": "experimental-skip-client-san-verification"}},
	"peer-transport-security": {"peer-", map[string]string{
		"allowed-cn": "peer-cert-allowed-cn", "allowed-hostname": "peer-cert-allowed-hostname"}},
	"socket-options": {prefix: "socket-"},
}

// flagName is the flag that a key of the section stands for.
func (s section) flagName(key string) string {
	if name, ok := s.renamed[key]; ok {
		return name
	}
	return s.prefix + strings.TrimPrefix(key, s.prefix) // etcd 3.3's own sample has it twice
}

// parseFile gives flags that neither the command line nor the environment set the value that the configuration file has for them:
// YAML with etcd's key names, which are those of the flags. A list is the same as its elements separated by commas, and a key
// without a value counts as left out. An error names the line.
func (f *flags) parseFile() error {
	name := f.value("config-file")
	if name == "" {
		return nil
	}
	text, err := os.ReadFile(name)
	if err != nil {
		return refuse("%s: cannot read the configuration file: %v", f.from["config-file"], err)
	}
	if text, err = readable(text); err != nil {
		return refuse("%s:%v", name, err)
	}
	file := configFile{flags: f, name: name, set: map[string]given{}}
	documents := yaml.NewDecoder(bytes.NewReader(text))
	var first yaml.Node
	for {
		var document yaml.Node
		switch err := documents.Decode(&document); {
		case err == io.EOF && isNull(&first):
			f.warn("%s: the configuration file is empty", name)
			return nil
		case err == io.EOF:
			return file.mapping(first.Content[0], nil)
		case err != nil:
			return refuse("%s: %s", name, explainYAML(err, text))
		case isNull(&first):
			first = document
		case !isNull(&document):
			return file.refuse(&document, "a second document begins here, and would be ignored")
		}
	}
}

// isNull reports whether a document or a value says nothing.
func isNull(n *yaml.Node) bool {
	if n.Kind == yaml.DocumentNode {
		n = n.Content[0]
	}
	return n.Kind == 0 || n.Tag == "!!null"
}

func explainYAML(err error, text []byte) string {
	said := strings.TrimPrefix(err.Error(), "yaml: ")
	if strings.Contains(said, "cannot start any token") && bytes.Contains(text, []byte("\n\t")) {
		said += "; YAML is indented with spaces, not with tabs"
	}
	return said
}

// assignment is a line of a file of variables, as /etc/etcd/etcd.conf is on some systems.
var assignment = regexp.MustCompile(`^\s*(export\s+)?(ETCD|PANDO)_\w+=`)

// fence is a line that Markdown has around a block of code.
var fence = regexp.MustCompile("^\ufeff?```+\\w*\\s*$")

// tokenFile is "join: @FILE", for which YAML wants quotes.
var tokenFile = regexp.MustCompile(`^(\s*join:\s+)(@[^'#]*?)(\s+#.*|\s*)$`)

// readable is a file as YAML wants it: the blanks that web pages have are plain ones, fences are left out, and a comment may be
// in any encoding.
// The error begins with the line's number.
func readable(text []byte) ([]byte, error) {
	text, _, _ = transform.Bytes(unicode.BOMOverride(transform.Nop), text) // it replaces what is invalid
	lines := bytes.Split(text, []byte("\n"))
	for i, line := range lines {
		if assignment.Match(line) {
			return nil, fmt.Errorf(`%d: this is a variable; in YAML it is a key, as in "name: one". `+
				"A file of variables is for EnvironmentFile= of systemd or --env-file of Docker", i+1)
		}
		if fence.Match(line) {
			line = nil
		}
		line = tokenFile.ReplaceAll(line, []byte("$1'$2'$3"))
		if !utf8.Valid(line) {
			head, _, _ := bytes.Cut(line, []byte("#"))
			if !utf8.Valid(head) {
				return nil, fmt.Errorf("%d: this line is not in UTF-8; save the file in that encoding", i+1)
			}
			line = bytes.ToValidUTF8(line, []byte("?"))
		}
		lines[i] = bytes.ReplaceAll(line, []byte("\u00a0"), []byte(" "))
	}
	return bytes.Join(lines, []byte("\n")), nil
}

// configFile is a file that is being read.
type configFile struct {
	*flags
	name string
	set  map[string]given // by flag
}

// given is a value in the file.
type given struct {
	text string
	line int
}

func (f *configFile) refuse(n *yaml.Node, format string, args ...any) error {
	return refuse("%s:%d: %s", f.name, n.Line, fmt.Sprintf(format, args...))
}

// mapping reads the keys of the file or, if in is not nil, of that section.
func (f *configFile) mapping(n *yaml.Node, in *section) error {
	if n.Kind != yaml.MappingNode {
		return f.refuse(n, "there should be keys and values here, as in \"name: one\"")
	}
	all, err := f.pairs(n)
	if err != nil {
		return err
	}
	for _, p := range all {
		below, isSection := sections[strings.ToLower(p.key.Value)]
		switch {
		case in != nil:
			err = f.setFlag(p.key, p.value, in.flagName(p.key.Value))
		case strings.EqualFold(p.key.Value, discoverySection):
			if namesDiscovery(p.value, 0) {
				err = f.setFlag(p.key, p.value, "discovery-token")
			}
		case !isSection:
			err = f.setFlag(p.key, p.value, p.key.Value)
		case !isNull(p.value):
			err = f.mapping(p.value, &below)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// setFlag gives a flag its value.
func (f *configFile) setFlag(key, value *yaml.Node, name string) error {
	fl := f.all.Lookup(name)
	if fl == nil {
		name = strings.ToLower(name) // etcd reads a key in any case
		fl = f.all.Lookup(name)
	}
	switch {
	case fl == nil || name == "version" || name == "config-file":
		return f.unknown(key, value, name)
	}
	source := fmt.Sprintf("%s (%s:%d)", key.Value, f.name, key.Line)
	if _, ignored := fl.Value.(*ignored); ignored {
		if !f.given(name) && !isEmpty(value) {
			f.from[name] = source
		}
		return nil
	}
	text, err := f.text(value)
	if err != nil || text == "" {
		return err
	}
	if before, twice := f.set[name]; twice {
		if before.text != text {
			return f.refuse(key, "%q is set a second time, after line %d, and to another value", key.Value, before.line)
		}
		return nil
	}
	f.set[name] = given{text, key.Line}
	if f.given(name) {
		f.noteShadowed(fl, key, text)
		return nil
	}
	f.from[name] = source
	return f.setText(fl, key, text)
}

// noteShadowed warns if a value of the file loses to a different value. etcd would use the file's.
func (f *configFile) noteShadowed(winner *flag.Flag, key *yaml.Node, text string) {
	alone := configFile{flags: newFlags()} // reads the text, so that 1s equals 1000
	loser := alone.all.Lookup(winner.Name)
	if loser != nil && alone.setText(loser, key, text) == nil {
		text = loser.Value.String()
	}
	const shadowed = "%s:%d: %s is not used: shadowed by %s"
	if text == winner.Value.String() {
		f.info(shadowed, f.name, key.Line, key.Value, f.from[winner.Name])
		return
	}
	f.warn(shadowed+", which has another value. etcd would use the file's value", f.name, key.Line, key.Value, f.from[winner.Name])
	f.shadowed[winner.Name] = override{text, winner.Value.String(), f.from[winner.Name]}
}

func (f *configFile) setText(fl *flag.Flag, key *yaml.Node, text string) error {
	if s, ok := fl.Value.(*setting); ok && s.IsBoolFlag() {
		text = switchText(text)
	}
	if err := fl.Value.Set(text); err != nil {
		return f.refuse(key, "invalid value %q for %s: %s", Redacted(text), key.Value, Redacted(err.Error()))
	}
	return nil
}

// unknown is about a key that is no setting. One that only holds what other places refer to is fine.
func (f *configFile) unknown(key, value *yaml.Node, name string) error {
	switch {
	case isForeign(key.Value), isForeign(name), name == "grpc-additional-server-options":
		f.warn(noMeaning, fmt.Sprintf("%s (%s:%d)", key.Value, f.name, key.Line))
	case strings.HasPrefix(key.Value, "x-") || hasAnchor(value):
		f.info("%s:%d: %s is not a setting, and counts only where the file refers to it", f.name, key.Line, key.Value)
	default:
		hint := f.didYouMean(key.Value, func(flagName string) string { return flagName })
		if hint == "" {
			hint = "; pando --help lists them"
		}
		return f.refuse(key, "%q is not a setting%s", key.Value, hint)
	}
	return nil
}

// text is a value as the command line would have it.
func (f *configFile) text(n *yaml.Node) (string, error) {
	switch {
	case isNull(n):
		return "", nil
	case n.Kind == yaml.ScalarNode:
		return strings.TrimRight(n.Value, "\r\n"), nil
	case n.Kind != yaml.SequenceNode:
		return "", f.refuse(n, "there should be a single value or a list here")
	}
	var all []string
	for _, e := range n.Content {
		e = resolved(e)
		if e.Kind != yaml.ScalarNode {
			return "", f.refuse(e, "there should be a single value here")
		}
		if !isNull(e) {
			all = append(all, e.Value)
		}
	}
	return strings.Join(all, ","), nil
}

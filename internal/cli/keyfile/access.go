package keyfile

import (
	"bytes"
	"fmt"
	"maps"
	"slices"

	"go.yaml.in/yaml/v3"

	"pando/internal/security/policy"
)

// ParseAccess reads a file of users and roles, in the formats of Parse. docs/reference/access.md describes it.
func ParseAccess(text []byte) (policy.File, error) {
	f := policy.File{Roles: map[string]policy.Role{}, Users: map[string]policy.User{}}
	text, err := PlainText(text)
	if err != nil {
		return f, err
	}
	tree, err := readAccessTree(text)
	if err != nil {
		return f, err
	}
	err = tree.readFields("the file", "roles and users", map[string]func(*value) error{
		"roles": func(v *value) error { return readEntries(v, f.Roles, readRole) },
		"users": func(v *value) error { return readEntries(v, f.Users, readUser) },
		"notes": func(*value) error { return nil }, // the comments of an export in JSON
	})
	if err != nil {
		return f, err
	}
	return f, f.Check()
}

func readAccessTree(text []byte) (*value, error) {
	format, err := formatOf(text)
	switch {
	case err != nil:
		return nil, err
	case format == "YAML":
		return readYAML(text)
	case format == "TOML":
		return readTOML(text)
	}
	values, err := readJSON(text)
	switch {
	case err == nil && len(values) > 1:
		return nil, at(values[1].line, "text follows the end of the JSON value; a file may have only one")
	case err == nil:
		return values[0], nil
	}
	if tree, notYAML := readYAML(text); notYAML == nil { // YAML in braces begins as JSON does
		return tree, nil
	}
	return nil, err
}

// readFields passes each field of a mapping to its reader. known names the fields for a message.
func (v *value) readFields(owner, known string, readers map[string]func(*value) error) error {
	if v.kind != mapping {
		return at(v.line, "%s has to have fields, which are %s", owner, known)
	}
	for _, field := range v.elements {
		read := readers[field.name]
		if read == nil {
			return at(field.line, "%s has the unknown field %q; its fields are %s", owner, field.name, known)
		}
		if err := read(field); err != nil {
			return err
		}
	}
	return nil
}

func readEntries[T any](v *value, into map[string]T, read func(*value) (T, error)) (err error) {
	if v.kind != mapping && v.kind != null {
		return at(v.line, "%s has to have a line NAME: ... for each entry, without a dash", v.name)
	}
	for _, entry := range v.elements {
		if into[entry.name], err = read(entry); err != nil {
			return err
		}
	}
	return nil
}

func readRole(v *value) (r policy.Role, err error) {
	err = v.readFields("the role "+policy.Word(v.name), "readwrite, read, v2 and v3", map[string]func(*value) error{
		"readwrite": listInto(&r.ReadWrite, readPath),
		"read":      listInto(&r.Read, readPath),
		"v2":        grantsInto(&r.V2),
		"v3":        grantsInto(&r.V3),
	})
	if err != nil {
		return r, err
	}
	return r, checkEntry(v, policy.File{Roles: map[string]policy.Role{v.name: r}})
}

func readUser(v *value) (u policy.User, err error) {
	if v.kind == mapping {
		err = v.readFields("the user "+policy.Word(v.name), "v2 and v3", map[string]func(*value) error{
			"v2": listInto(&u.V2, readText),
			"v3": listInto(&u.V3, readText),
		})
	} else {
		err = listInto(&u.Roles, readText)(v)
	}
	if err != nil {
		return u, err
	}
	return u, checkEntry(v, policy.File{Users: map[string]policy.User{v.name: u}})
}

// checkEntry checks a file that has only the entry v, so that the error can name the line.
func checkEntry(v *value, alone policy.File) error {
	if err := alone.Check(); err != nil {
		return at(v.line, "%v", err)
	}
	return nil
}

func grantsInto(to **policy.Grants) func(*value) error {
	return func(v *value) error {
		g := new(policy.Grants)
		*to = g
		return v.readFields(v.name, "read and write", map[string]func(*value) error{
			"read":  listInto(&g.Read, readPattern),
			"write": listInto(&g.Write, readPattern),
		})
	}
}

// listInto returns the reader of a list. It refuses a missing list, which may be the end of a cut file.
func listInto[T any](to *[]T, read func(*value) (T, error)) func(*value) error {
	return func(v *value) error {
		if v.kind != list {
			return at(v.line, "%s needs a list, such as [a, b], or [] for none", policy.Word(v.name))
		}
		for _, element := range v.elements {
			item, err := read(element)
			if err != nil {
				return err
			}
			*to = append(*to, item)
		}
		return nil
	}
}

func readText(v *value) (string, error) {
	if v.kind != quoted && v.kind != literal {
		return "", at(v.line, "an element of this list is no text; put it into quotes")
	}
	return v.text, nil
}

// slip matches what YAML takes for a part of an unquoted text, although its writer has meant something
// else: spaces and separators between two paths, quotation marks, and invisible characters.
var slip = lazy(`[\s\p{Z}\p{Cf}\p{Pi}\p{Pf}„‚"\x60,;，；、]|'$`)

// readPath refuses a slip, because the role would silently lose the path that was meant.
func readPath(v *value) (string, error) {
	if v.bare && slip().MatchString(v.text) {
		return "", at(v.line, "%q would be one path. Give each path its own dash or comma, or put this path into plain quotes", v.text)
	}
	return readText(v)
}

func readPattern(v *value) (policy.Pattern, error) {
	if v.kind != list {
		text, err := readPath(v)
		return policy.Pattern(text), err
	}
	var pair []string
	if err := listInto(&pair, readPath)(v); err != nil {
		return "", err
	}
	if len(pair) != 2 {
		return "", at(v.line, "a range has two keys, as in [/from, /to]")
	}
	return policy.Range(pair[0], pair[1]), nil
}

// FormatAccess returns a file of users and roles in YAML, sorted, with its notes as comments.
func FormatAccess(f policy.File) ([]byte, error) {
	roles, users := &yaml.Node{Kind: yaml.MappingNode}, &yaml.Node{Kind: yaml.MappingNode}
	for _, name := range slices.Sorted(maps.Keys(f.Roles)) {
		addField(roles, name, roleNode(f.Roles[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(f.Users)) {
		addField(users, name, userNode(f.Users[name]))
	}
	document := &yaml.Node{Kind: yaml.MappingNode}
	addField(document, "roles", roles)
	addField(document, "users", users)

	var text bytes.Buffer
	for _, note := range f.Notes {
		fmt.Fprintln(&text, "#", note)
	}
	out := yaml.NewEncoder(&text)
	out.SetIndent(2)
	if err := out.Encode(document); err != nil {
		return nil, err
	}
	err := out.Close()
	return text.Bytes(), err
}

func roleNode(r policy.Role) *yaml.Node {
	n := &yaml.Node{Kind: yaml.MappingNode}
	addList(n, "readwrite", r.ReadWrite, textNode)
	addList(n, "read", r.Read, textNode)
	addGrants(n, "v2", r.V2)
	addGrants(n, "v3", r.V3)
	return n
}

func addGrants(to *yaml.Node, name string, g *policy.Grants) {
	if g == nil {
		return
	}
	n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	addList(n, "read", g.Read, patternNode)
	addList(n, "write", g.Write, patternNode)
	addField(to, name, n)
}

func userNode(u policy.User) *yaml.Node {
	if len(u.V2)+len(u.V3) == 0 {
		return listNode(u.Roles, textNode)
	}
	n := &yaml.Node{Kind: yaml.MappingNode, Style: yaml.FlowStyle}
	addList(n, "v2", u.V2, textNode)
	addList(n, "v3", u.V3, textNode)
	return n
}

func patternNode(p policy.Pattern) *yaml.Node {
	if key, end, isRange := p.Pair(); isRange {
		return listNode([]string{key, end}, textNode)
	}
	return textNode(string(p))
}

var needsNoQuotes = lazy(`^[\w/][\w/.*@-]*$`)

func textNode(text string) *yaml.Node {
	n := &yaml.Node{Kind: yaml.ScalarNode, Tag: "!!str", Value: text}
	if !needsNoQuotes().MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

func listNode[T any](items []T, node func(T) *yaml.Node) *yaml.Node {
	n := &yaml.Node{Kind: yaml.SequenceNode, Style: yaml.FlowStyle}
	for _, item := range items {
		n.Content = append(n.Content, node(item))
	}
	return n
}

func addField(to *yaml.Node, name string, value *yaml.Node) {
	to.Content = append(to.Content, textNode(name), value)
}

// addList adds a list unless it is empty.
func addList[T any](to *yaml.Node, name string, items []T, node func(T) *yaml.Node) {
	if len(items) > 0 {
		addField(to, name, listNode(items, node))
	}
}

package keyfile

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"math"
	"path"
	"slices"
	"strconv"
	"strings"
	"time"

	"pando/config/duration"
)

// isAnswer tells an answer of the API from a file of somebody's own that has an action and a node.
func isAnswer(v *value) bool {
	action, node := v.field("action"), v.field("node")
	if node == nil {
		return false
	}
	return isNode(node) || action != nil && isOneOf(action.text, "get", "set", "create", "update", "delete", "expire") &&
		cmp.Or(node.field("key"), node.field("dir"), node.field("nodes")) != nil
}

// isNode reports whether v is the node of an answer by itself, as `jq .node` prints it.
func isNode(v *value) bool {
	if key := v.field("key"); key != nil {
		return strings.HasPrefix(key.text, "/") &&
			cmp.Or(v.field("value"), v.field("value64"), v.field("dir"), v.field("modifiedIndex")) != nil
	}
	return v.field("dir") != nil && v.field("dir").text == "true" && v.field("nodes") != nil
}

func fromAnswer(v *value) (*File, error) {
	for _, e := range v.elements {
		// Client libraries add the headers of the answer.
		if !isOneOf(e.name, "action", "node", "prevNode", "index", "etcdIndex", "raftIndex", "raftTerm") {
			return nil, at(e.line, "an answer of the API has no field %q", e.name)
		}
	}
	if action := v.field("action"); action != nil && isOneOf(action.text, "delete", "compareAndDelete", "expire") {
		return nil, at(action.line, "the action is %q: this is about a key that is gone", action.text)
	}
	f, err := fromNode(v.field("node"), true)
	if action := v.field("action"); err == nil && action != nil && !isOneOf(action.text, "get") && len(f.Keys) == 1 && f.Keys[0].Dir {
		f.Partial = "is about a change of a directory, and does not list what is in it"
	}
	return f, err
}

func isOneOf(name string, names ...string) bool {
	return slices.ContainsFunc(names, func(other string) bool { return strings.EqualFold(name, other) })
}

func fromNode(node *value, answer bool) (*File, error) {
	f := &File{answer: answer}
	return f, f.addTree(node)
}

func (f *File) addTree(node *value) error {
	f.Tree = true
	if err := f.addEntry(node, "/"); err != nil { // the root has no name in an answer
		return err
	}
	f.Dir = f.Keys[0].Name
	return nil
}

func fromEntries(entries []*value) (*File, error) {
	f := &File{Consul: isConsulList(entries)}
	for _, entry := range entries {
		if f.Consul {
			convertConsulEntry(entry)
		}
		if err := f.addListed(entry); err != nil {
			return nil, err
		}
	}
	f.Dir = cmp.Or(f.Dir, "/")
	return f, nil
}

// addListed adds an entry of a list. The list describes the lowest directory that has all its keys,
// unless the first entry says how many levels below the exported one it is.
func (f *File) addListed(entry *value) error {
	before := len(f.Keys)
	if err := f.addEntry(entry, ""); err != nil {
		return err
	}
	if f.Dir == "" && entry.field("level") != nil {
		level, _ := strconv.ParseUint(entry.field("level").text, 10, 16) // addEntry has checked it
		for f.Dir = f.Keys[0].Name; level > 0; level-- {
			f.Dir = path.Dir(f.Dir)
		}
	}
	for _, k := range f.Keys[before:] {
		if k.Name != f.Dir {
			f.Dir = Above(cmp.Or(f.Dir, path.Dir(k.Name)), k.Name)
		}
	}
	return nil
}

// Above returns the lowest directory that is dir or above it, and has key in it.
func Above(dir, key string) string {
	common := 0
	for common < min(len(dir), len(key)) && dir[common] == key[common] {
		common++
	}
	if common == len(dir) && strings.HasPrefix(key[common:], "/") {
		return dir
	}
	return dir[:max(1, strings.LastIndexByte(dir[:common], '/'))]
}

// addEntry adds {"key":...,"value":...} and the nodes in it. name is its key if it has none.
func (f *File) addEntry(entry *value, name string) error {
	if entry.kind != mapping {
		return at(entry.line, `an entry of the list should look like {"key": "/name", "value": "text"}`)
	}
	k := Key{Name: name, line: entry.line}
	for _, e := range entry.elements {
		if first := entry.field(e.name); first != e {
			return at(e.line, "%q is given twice%s", e.name, alsoAt(first.line))
		}
		if isOneOf(e.name, "next", "count", "partial") && entry.field("dir") != nil {
			continue // see noteGaps
		}
		if !isOneOf(e.name, entryFields...) {
			if err := f.ignore(e, entry); err != nil {
				return err
			}
		} else if err := k.set(e, entry); err != nil {
			return at(e.line, "%v", err)
		}
	}
	var below []*value
	if nodes := entry.field("nodes"); nodes != nil {
		below = nodes.elements
	}
	k.Dir = k.Dir || len(below) > 0
	switch {
	case k.Name == "":
		return at(k.line, "this entry has no key")
	case k.Dir && k.Value != "":
		return at(k.line, "%q cannot be both a directory and a key with a value", k.Name)
	}
	k.Name, k.written = path.Join("/", k.Name), k.Name
	if err := CheckDepth(k.Name); err != nil {
		return at(k.line, "%v", err)
	}
	f.noteGaps(k, entry)
	f.Keys = append(f.Keys, k)
	for _, node := range below {
		index := len(f.Keys)
		if err := f.addEntry(node, ""); err != nil {
			return err
		}
		if child := f.Keys[index]; Above(k.Name, child.Name) != k.Name {
			return at(child.line, "%q is listed in %q, and is not below it", child.Name, k.Name)
		}
	}
	return nil
}

var entryFields = []string{
	"key", "key64", "value", "value64", "dir", "nodes", "ttl", "expiration", "level", "createdIndex", "modifiedIndex",
}

// meaningful matches the names of unknown fields that were probably meant to change a key.
var meaningful = lazy(`(?i)ttl|tll|tlt|expir|lease|val|dir|node|child|key|encod|64`)

// ignore notes a field that is a remark, such as "comment". It refuses one that may be the value or
// the TTL under another name.
func (f *File) ignore(field, entry *value) error {
	complete := cmp.Or(entry.field("value"), entry.field("value64"), entry.field("dir")) != nil
	if !complete || meaningful().MatchString(field.name) {
		return at(field.line, `unknown field %q; an entry has "key", "value", "dir" and "ttl"`, field.name)
	}
	if len(f.Ignored) < maxIgnored && !slices.Contains(f.Ignored, field.name) {
		f.Ignored = append(f.Ignored, field.name)
	}
	return nil
}

const maxIgnored = 10

// set takes one field of an entry.
func (k *Key) set(field, entry *value) (err error) {
	name, text := strings.ToLower(field.name), field.text
	switch {
	case name == "value":
		text = field.String()
	case name == "nodes" && (field.kind == list || field.kind == null):
		return nil
	case name == "nodes":
		return errors.New(`"nodes" should be a list`)
	case field.kind == list || field.kind == mapping:
		return fmt.Errorf("%q should not be a list or have names in it", field.name)
	}
	switch name {
	case "level":
		_, err = strconv.ParseUint(text, 10, 16)
	case "key":
		if entry.field("key64") == nil {
			k.Name = cmp.Or(text, k.Name)
		}
	case "key64":
		k.Name, err = decode64(text)
	case "value", "value64":
		if name == "value64" {
			text, err = decode64(text)
		}
		if k.Value != "" && text != "" {
			return errors.New(`there is both "value" and "value64"`)
		}
		k.Value += text
	case "dir":
		k.Dir, err = strconv.ParseBool(cmp.Or(text, "false"))
	case "ttl":
		var ttl int64
		if ttl, err = seconds(text); ttl > 0 {
			k.TTL = ttl
		}
	case "expiration":
		if ttl, _ := seconds(cmp.Or(entry.field("ttl"), &value{}).text); ttl <= 0 && text != "" {
			k.TTL, err = secondsUntil(text)
		}
	case "modifiedindex":
		k.Modified, _ = strconv.ParseUint(text, 10, 64) // it is not written
	}
	if err != nil {
		return fmt.Errorf("%q cannot be %.40q: it should be %s", field.name, field.text, forms[name])
	}
	return nil
}

// forms say what a field may be.
var forms = map[string]string{
	"key64": "base64", "value64": "base64", "dir": "true or false", "level": "a number",
	"ttl": "whole seconds, such as 600 or 10m", "expiration": "a time such as 2030-01-31T12:00:00Z",
}

func decode64(text string) (string, error) {
	decoded, err := base64.StdEncoding.DecodeString(text)
	return string(decoded), err
}

// seconds reads a TTL. As for `set --ttl`, one that is not positive means none.
func seconds(text string) (int64, error) {
	text = cmp.Or(strings.TrimSpace(text), "0")
	n, err := strconv.ParseFloat(text, 64)
	if err != nil {
		var d time.Duration
		d, err = duration.Parse(text, duration.NoUnit)
		n = d.Seconds()
	}
	if err != nil || n != math.Trunc(n) || math.Abs(n) > math.MaxInt64/float64(time.Second) {
		return 0, strconv.ErrRange
	}
	return int64(n), nil
}

// secondsUntil is at least 1, so that a key whose time has come does not become permanent.
func secondsUntil(text string) (int64, error) {
	end, err := time.Parse(time.RFC3339, strings.Replace(text, " ", "T", 1))
	return max(1, int64(time.Until(end).Seconds())), err
}

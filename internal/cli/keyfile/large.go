package keyfile

import (
	"bufio"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"io"
	"iter"
	"path"
	"slices"
	"strconv"

	"pando/client"
	"pando/internal/cli/spill"
)

// Large is a File whose keys are not in memory.
type Large struct {
	File  // without Keys
	Count int
	Nodes iter.Seq2[spill.Item, error] // sorted
	Whole bool                         // it is an answer of the API about Dir

	list spill.List
}

// errUnusual ends ParseLarge where it might not agree with Parse.
var errUnusual = errors.New("this is not how an export looks")

// ParseLarge is Parse in bounded memory for what programs write: answers of the API, lists, JSON Lines,
// and exports in YAML. It returns nil for any other file and for one with a fault, which Parse explains.
func ParseLarge(content io.Reader) *Large { return parseLarge(content, yamlPiece) }

func parseLarge(content io.Reader, piece int) *Large {
	l, in := &Large{}, bufio.NewReader(content)
	head, _ := in.Peek(in.Size()) // the next read fails, too
	var err error
	if found := originLine().FindSubmatch(head); found == nil {
		err = l.readJSON(in)
	} else if origin, _ := strconv.Unquote(string(found[1])); origin != "" {
		l.Dir, l.Origin = path.Join("/", origin), true
		err = l.readYAML(in, piece)
	}
	l.Count, l.Nodes = l.list.Count, l.list.Sorted()
	if cmp.Or(err, l.survey.Err()) != nil || l.Count == 0 || l.Partial != "" || l.Ignored != nil || !l.writable() {
		return nil
	}
	return l
}

// spill moves the keys that were added out of memory.
func (l *Large) spill() {
	for _, k := range l.Keys {
		n := &client.Node{Key: k.Name, Value: k.Value, Dir: k.Dir, TTL: k.TTL}
		l.list.Add(k.Name, spill.Item{Node: n, Flag: k.Modified > 0})
	}
	if l.Keys = l.Keys[:0]; l.recursive {
		l.Unopened = nil
	}
}

// writable reports whether File.check would leave the keys as they are.
func (l *Large) writable() bool {
	var above valuesAbove
	last := ""
	for n, err := range l.Nodes {
		if err != nil || n.Key == last || n.Key == "/" && !n.Dir {
			return false
		}
		if _, found := above.next(Key{Name: n.Key, Dir: n.Dir}); found {
			return false
		}
		last = n.Key
		l.Whole = l.Whole || n.Key == l.Dir && n.Flag
	}
	return true
}

func (l *Large) readJSON(in *bufio.Reader) error {
	r := newJSONReader(in)
	var err error
	if start, _ := in.Peek(1); string(start) == "[" {
		err = cmp.Or(r.expect('['), l.readEntries(r), r.expect(']'))
	} else {
		err = l.readObjects(r)
	}
	if _, end := r.token(); end != io.EOF {
		return errUnusual
	}
	return err
}

func (r *jsonReader) expect(bracket jsontext.Kind) error {
	if token, _ := r.token(); token.Kind() != bracket {
		return errUnusual
	}
	return nil
}

// readObjects reads an answer, its node, or JSON Lines.
func (l *Large) readObjects(r *jsonReader) error {
	top, err := l.readNode(r)
	switch {
	case err != nil:
		return err
	case r.more() && top.field("key") != nil && l.list.Count == 0 && !l.answer:
		return cmp.Or(l.addListed(top), l.readEntries(r))
	case l.answer && isAnswer(top):
		// The action of anything but a read says more: see fromAnswer.
		if action := top.field("action"); action == nil || action.text != "get" || len(top.elements) != 2 {
			return errUnusual
		}
		top = top.field("node")
	case l.answer || !isNode(top):
		return errUnusual
	}
	defer l.spill()
	return l.addTree(top)
}

func (l *Large) readEntries(r *jsonReader) error {
	for l.spill(); r.more(); l.spill() {
		entry, err := r.value()
		if err == nil {
			err = l.addListed(entry)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readNode reads an answer or a node. Of its nodes it keeps only the first.
func (l *Large) readNode(r *jsonReader) (*value, error) {
	v, err := &value{kind: mapping}, r.expect('{')
	for err == nil && r.more() {
		token, _ := r.token()
		name := token.String()
		var e *value
		switch {
		case name == "nodes":
			e, err = l.readNodes(r)
		case name == "node" && r.tokens.StackDepth() == 1:
			l.answer = true
			e, err = l.readNode(r)
		case name == "action" || slices.Contains(entryFields, name):
			e, err = r.value()
		default:
			err = errUnusual
		}
		if err == nil {
			e.name, v.elements = name, append(v.elements, e)
		}
	}
	return v, cmp.Or(err, r.expect('}'))
}

// readNodes adds all nodes of a directory but the first. That one is added with the directory, and
// stands for the others in its checks. So they all have to be siblings.
func (l *Large) readNodes(r *jsonReader) (*value, error) {
	if err := r.expect('['); err != nil {
		return nil, err
	}
	nodes, first := &value{kind: list}, &File{}
	for ; r.more(); l.spill() {
		node, err := l.readNode(r)
		if err != nil {
			return nil, err
		}
		if nodes.elements == nil {
			nodes.elements, err = []*value{node}, first.addEntry(withoutNodes(node), "")
		} else if err = l.addEntry(node, ""); err == nil && !areSiblings(l.Keys[0], first.Keys[0]) {
			err = errUnusual
		}
		if err != nil {
			return nil, err
		}
	}
	return nodes, r.expect(']')
}

// withoutNodes keeps each level of a deep file from reading all levels below it again.
func withoutNodes(node *value) *value {
	isNodes := func(field *value) bool { return field.name == "nodes" }
	return &value{kind: mapping, elements: slices.DeleteFunc(slices.Clone(node.elements), isNodes)}
}

func areSiblings(a, b Key) bool {
	return path.Dir(a.Name) == path.Dir(b.Name) && (a.Modified == 0) == (b.Modified == 0)
}

package keysapi

import (
	"bytes"
	"strings"
	"unicode/utf8"

	"pando/store/jsonstring"
	"pando/tree"
)

// search is what a read looks for below a directory. The texts are in lower case.
type search struct {
	find      string // a part of the name; with a slash, a part of the path
	findValue string // a part of the value
	countKeys bool   // the answer has the number of keys in place of a list
}

func (s search) asked() bool { return s != search{} }

// finder walks a directory for a search.
type finder struct {
	*encoder
	asked     *additions
	wanted    []byte // asked.find
	byPath    bool
	lowerPath []byte
	found     int
}

const (
	// A search is short up to so many nodes, and so many bytes of names and values.
	shortSearchNodes = 4096
	shortSearchBytes = 1 << 20
	// nodeWork is how many bytes take as long to compare as a node takes to visit.
	nodeWork = shortSearchBytes / shortSearchNodes
)

// matches appends the nodes that a search finds in the directory that was asked for, as one list.
func (e *encoder) matches(n *tree.Node, levels int, a *additions) {
	f := finder{
		encoder: e, asked: a, wanted: []byte(a.find), byPath: strings.Contains(a.find, "/"),
		lowerPath: []byte(strings.ToLower(e.top)),
	}
	e.raw(`,"nodes":[`)
	f.within(n, levels, bytes.Contains(f.lowerPath, f.wanted))
	e.raw("]")
	if a.countKeys {
		e.raw(`,"keys":`)
		e.uint(uint64(f.found))
	}
}

// within looks at that many levels of a directory whose key is in path: 0 for all. dirMatches says
// that this key has the wanted text.
func (f *finder) within(n *tree.Node, levels int, dirMatches bool) {
	above, lowerAbove := len(f.path), len(f.lowerPath)
	from := lowerAbove + 1
	if f.byPath {
		from = max(0, from-len(f.wanted))
	}
	for child := range n.Children() {
		if f.err != nil || f.found == f.asked.limit && f.found > 0 {
			return
		}
		node := f.listed(child, f.asked.hidden)
		if node == nil {
			continue
		}
		f.enter(child.Name())
		f.lowerPath = append(append(f.lowerPath[:lowerAbove], '/'), strings.ToLower(child.Name())...)
		f.work.Worked(max(nodeWork, len(f.lowerPath)-from))
		matches := f.byPath && dirMatches || bytes.Contains(f.lowerPath[from:], f.wanted)
		if matches {
			f.take(node)
		}
		if node.Dir() && levels != 1 {
			f.within(node, max(0, levels-1), matches)
		}
		f.leave(above)
	}
}

// take appends or counts a node whose name matches, if its value does too.
func (f *finder) take(n *tree.Node) {
	if n.Dir() && (f.asked.countKeys || f.asked.findValue != "") {
		return
	}
	if f.asked.findValue != "" {
		f.work.Worked(len(n.Value()))
		if indexFold(n.Value(), f.asked.findValue) < 0 {
			return
		}
	}
	if f.found++; f.asked.countKeys {
		return
	}
	if f.found > 1 {
		f.raw(",")
	}
	f.raw("{")
	f.shapedNode(n, -1, f.asked, false)
}

// indexFold returns where s has a text that is given in lower case, or -1.
func indexFold(s, text string) int {
	before, _, found := strings.Cut(strings.ToLower(s), text)
	if !found {
		return -1
	}
	runes := utf8.RuneCountInString(before) // lower case keeps their number, but not their lengths
	for at := range s {
		if runes--; runes < 0 {
			return at
		}
	}
	return len(s)
}

// excerpt appends the size of a value and, if that is UTF-8, a part of it: its start, or the place
// that was searched for. The field is not called "value", so no import takes it for one.
func (e *encoder) excerpt(value string, a *additions) {
	from := 0
	if a.findValue != "" && len(value) > a.excerpt {
		from = jsonstring.Cut(value, max(0, indexFold(value, a.findValue)-a.excerpt/4))
	}
	part := value[from:]
	part = part[:jsonstring.Cut(part, a.excerpt)]
	e.raw(`,"size":`)
	e.uint(uint64(len(value)))
	if !utf8.ValidString(part) {
		return
	}
	e.raw(`,"excerpt":"`)
	e.string(part)
	e.raw(`"`)
	if from > 0 {
		e.raw(`,"offset":`)
		e.uint(uint64(from))
	}
}

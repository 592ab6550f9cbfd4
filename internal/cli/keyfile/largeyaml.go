package keyfile

import (
	"bufio"
	"bytes"
	"io"
	"math"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"
)

// yamlPiece is about how many bytes the YAML library gets at a time. It cannot read a part of a document.
const yamlPiece = 64 << 10

// level is a mapping that a later line may continue.
type level struct {
	indent int
	name   *yaml.Node // its last one
}

// readYAML cuts a file before lines that begin another name of a mapping. Each piece gets lines in
// front that lead to that mapping.
func (l *Large) readYAML(in *bufio.Reader, size int) error {
	var piece []byte
	var above []level
	previous, deepest := -1, math.MaxInt // indents: of the last line, and of the next cut at most
	for {
		line, err := in.ReadBytes('\n')
		text := bytes.TrimLeft(line, " ")
		indent, end := len(line)-len(text), len(line) == 0
		if err != nil && err != io.EOF || endsDocument(line) {
			return errUnusual
		}
		mayBegin := len(text) > 0 && !strings.Contains("#\t\r\n", string(text[:1])) && !continuesName().Match(text)
		if end || mayBegin && len(piece) >= size && indent <= min(previous, deepest) {
			root, open := parsePiece(piece, above)
			if open == nil {
				return errUnusual
			}
			i := slices.IndexFunc(open, func(m level) bool { return m.indent == indent })
			if deepest = min(indent-1, open[len(open)-1].indent); end || i >= 0 {
				if err := l.addPiece(root, len(above), len(piece)); err != nil || end {
					return err
				}
				piece, above, deepest = piece[:0], open[:i+1], math.MaxInt
				for _, m := range open[:i] {
					piece = append(piece, strings.Repeat(" ", m.indent)+"above:\n"...)
				}
			}
		}
		if piece = append(piece, line...); mayBegin {
			previous = indent
		}
	}
}

var continuesName = lazy(`^[-:](?:\s|$)`)

// endsDocument also reports what the library takes for a line break, or skips at its beginning.
func endsDocument(line []byte) bool {
	return documentMark().Match(line) || bytes.ContainsAny(bytes.TrimSuffix(line, []byte("\r\n")), "\r\u0085\u2028\u2029\ufeff")
}

var documentMark = lazy(`^(?:%|(?:---|\.\.\.)(?:\s|$))`)

// parsePiece gives the mappings above a piece their names back. It returns those that are open at
// its end, or none after a fault.
func parsePiece(piece []byte, above []level) (root *yaml.Node, open []level) {
	var document yaml.Node
	in := yaml.NewDecoder(bytes.NewReader(piece))
	if in.Decode(&document) != nil || in.Decode(new(yaml.Node)) != io.EOF {
		return nil, nil
	}
	plain := func(n *yaml.Node) bool { return n.Kind == yaml.MappingNode && n.Style == 0 && n.Anchor == "" }
	root = document.Content[0]
	for i, n := 0, root; i < len(above); i, n = i+1, n.Content[1] {
		if !plain(n) || n.Column-1 != above[i].indent {
			return nil, nil
		}
		if i < len(above)-1 {
			n.Content[0] = above[i].name
		}
	}
	for n := root; plain(n); n = n.Content[len(n.Content)-1] {
		name := n.Content[len(n.Content)-2]
		if open = append(open, level{n.Column - 1, name}); name.ShortTag() == "!!merge" {
			break
		}
	}
	return root, open
}

// addPiece adds the keys but for so many directories, which earlier pieces had. Aliases get no room.
func (l *Large) addPiece(root *yaml.Node, repeated, size int) error {
	r := yamlReader{room: size, bytes: 2*size + yamlPiece, open: map[*yaml.Node]bool{}}
	tree, err := r.value(root)
	if err == nil {
		err = l.addNested(l.Dir, tree)
	}
	if err == nil {
		l.Keys = l.Keys[repeated:]
		l.spill()
	}
	return err
}

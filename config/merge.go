package config

import (
	"slices"

	"go.yaml.in/yaml/v3"
)

// pair is a key of a mapping and its value, where an alias has been followed.
type pair struct{ key, value *yaml.Node }

// pairs are the keys of a mapping and those that it merges: "<<: *anchor", or a list of anchors.
// Its own keys come first and win, then those of the anchors in their order. A key that stands in
// one mapping twice is there twice.
func (f *configFile) pairs(n *yaml.Node) ([]pair, error) {
	m := merge{configFile: f, keys: map[string]bool{}, done: map[*yaml.Node]bool{}}
	err := m.add(n)
	return m.all, err
}

// merge collects the keys of a mapping.
type merge struct {
	*configFile
	all  []pair
	keys map[string]bool
	// done are the mappings that have been read. A second time they add nothing, and one may contain itself.
	done map[*yaml.Node]bool
}

func (m *merge) add(n *yaml.Node) error {
	if m.done[n] {
		return nil
	}
	m.done[n] = true
	var own, merged []*yaml.Node
	for i := 0; i < len(n.Content); i += 2 {
		key, value := n.Content[i], resolved(n.Content[i+1])
		switch {
		case key.Tag == "!!merge":
			merged = append(merged, value)
		case !m.keys[key.Value]:
			m.all = append(m.all, pair{key, value})
			own = append(own, key)
		}
	}
	for _, key := range own {
		m.keys[key.Value] = true
	}
	for _, value := range merged {
		if err := m.merge(value); err != nil {
			return err
		}
	}
	return nil
}

func (m *merge) merge(value *yaml.Node) error {
	anchors := []*yaml.Node{value}
	if value.Kind == yaml.SequenceNode {
		anchors = value.Content
	}
	for _, a := range anchors {
		if a = resolved(a); a.Kind != yaml.MappingNode {
			return m.refuse(a, "<< takes keys and values, as in \"<<: *anchor\"")
		}
		if err := m.add(a); err != nil {
			return err
		}
	}
	return nil
}

// resolved is what an alias stands for, or the node itself.
func resolved(n *yaml.Node) *yaml.Node {
	for n.Kind == yaml.AliasNode {
		n = n.Alias
	}
	return n
}

// hasAnchor reports whether other places can refer to a value or to a part of it.
func hasAnchor(n *yaml.Node) bool { return n.Anchor != "" || slices.ContainsFunc(n.Content, hasAnchor) }

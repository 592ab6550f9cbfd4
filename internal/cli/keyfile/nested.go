package keyfile

import (
	"path"
	"strings"
)

// fromNested makes a directory of each mapping, below dir.
func fromNested(tree *value, dir string) (*File, error) {
	if tree.kind != mapping {
		return nil, at(tree.line, `there should be names with values, as in "name: value", or a list of keys with values`)
	}
	f := &File{Dir: dir}
	return f, f.addNested(dir, tree)
}

func (f *File) addNested(name string, v *value) error {
	if err := CheckDepth(name); err != nil {
		return at(v.line, "%v", err)
	}
	if v.kind != mapping {
		f.Keys = append(f.Keys, Key{Name: name, Value: v.String(), line: v.line})
		return nil
	}
	f.Keys = append(f.Keys, Key{Name: name, Dir: true, line: v.line})
	for _, e := range v.elements {
		if strings.Trim(e.name, "/") == "" {
			return at(e.line, "a name in %s is empty", name)
		}
		if steps := "/" + e.name + "/"; strings.Contains(steps, "/./") || strings.Contains(steps, "/../") {
			return at(e.line, "%q in %s is not a name that a key can have", e.name, name)
		}
		if err := f.addNested(path.Join(name, e.name), e); err != nil {
			return err
		}
	}
	return nil
}

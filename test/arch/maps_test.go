package arch

import (
	"path/filepath"
	"regexp"
	"slices"
	"testing"
)

var (
	// fileName matches the name of a Go file or a pattern with *, with its folder if it has one.
	fileName = regexp.MustCompile(`\b[a-z][\w/*]*\.go\b`)
	// mapRow matches an indented line of a comment that names a file.
	mapRow = regexp.MustCompile(`(?m)^\t.*\w\.go\b`)
)

// TestFileMaps: a package comment with a map of files names all of them, and none that is gone.
func TestFileMaps(t *testing.T) {
	all := sources(t)
	for _, doc := range all {
		text := doc.ast.Doc.Text()
		if !mapRow.MatchString(text) {
			continue
		}
		var named []string
		for _, name := range fileName.FindAllString(text, -1) {
			here, _ := filepath.Glob(filepath.Join(root, doc.dir, name)) // the pattern is well-formed
			elsewhere, _ := filepath.Glob(filepath.Join(root, name))
			if here == nil && elsewhere == nil {
				t.Errorf("%s names %s, which does not exist", doc.name, name)
			}
			named = append(named, here...)
		}
		for _, s := range all {
			if s.dir == doc.dir && s != doc && !s.test && !slices.Contains(named, filepath.Join(root, s.name)) {
				t.Errorf("the map in %s lacks %s", doc.name, filepath.Base(s.name))
			}
		}
	}
}

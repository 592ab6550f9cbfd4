package ui

import (
	"io/fs"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
	"testing/fstest"
)

// relativeImport matches what is imported, exported from or loaded later.
var relativeImport = regexp.MustCompile(`\b(?:from|import)\s*\(?\s*['"](\.[^'"]+)['"]`)

// circle returns a way from a module back to one on the way to it, or nil.
func circle(t *testing.T, modules fs.FS, way []string, done map[string]bool) []string {
	name := way[len(way)-1]
	if slices.Index(way, name) < len(way)-1 {
		return way
	}
	if done[name] || strings.Contains(name, "/vendor/") {
		return nil
	}
	text, err := fs.ReadFile(modules, name)
	if err != nil {
		t.Fatalf("%s: %v", strings.Join(way, " → "), err)
	}
	for _, m := range relativeImport.FindAllSubmatch(withoutJSDoc(text), -1) {
		next := path.Join(path.Dir(name), string(m[1]))
		if found := circle(t, modules, append(way, next), done); found != nil {
			return found
		}
	}
	done[name] = true
	return nil
}

// TestImports: the modules import each other without circles, and the page needs all that are served.
func TestImports(t *testing.T) {
	reached := map[string]bool{}
	if found := circle(t, files, []string{"page/app.js"}, reached); found != nil {
		t.Fatalf("a circle: %s", strings.Join(found, " → "))
	}
	for name := range load(Options{}, nil).files {
		if path.Ext(name) == ".js" && !strings.HasPrefix(name, "vendor/") && !reached["page/"+name] {
			t.Errorf("nothing imports %s", name)
		}
	}
}

func TestCircleIsFound(t *testing.T) {
	for _, back := range []string{
		"import {\n a,\n} from '../a.js';", `export * from "../a.js";`, "import '../a.js';", "() => import('../a.js')",
	} {
		modules := fstest.MapFS{"a.js": {Data: []byte("import './v3/b.js';")}, "v3/b.js": {Data: []byte(back)}}
		if circle(t, modules, []string{"a.js"}, map[string]bool{}) == nil {
			t.Errorf("no circle through %q", back)
		}
	}
}

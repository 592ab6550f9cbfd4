package arch

import (
	"go/ast"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

// TestDependenciesAreExplained: each module that is imported has its row in docs/dev/dependencies.md, and each row a module that
// is imported.
func TestDependenciesAreExplained(t *testing.T) {
	text, err := os.ReadFile(filepath.Join(root, "docs", "dev/dependencies.md"))
	if err != nil {
		t.Fatal(err)
	}
	used := map[string]bool{}
	for _, row := range regexp.MustCompile("(?m)^\\| `([^`]+)` \\|").FindAllStringSubmatch(string(text), -1) {
		used[row[1]] = false
	}
	for _, s := range sources(t) {
		for path := range s.imports() {
			host, _, _ := strings.Cut(path, "/")
			if !strings.Contains(host, ".") {
				continue // the standard library or ours
			}
			if !markUsed(used, path) {
				t.Errorf("%s imports %s, which docs/dev/dependencies.md does not explain", s.name, path)
			}
		}
	}
	for name, is := range used {
		if !is {
			t.Errorf("docs/dev/dependencies.md explains %s, which nothing imports", name)
		}
	}
}

// markUsed finds the module that a package belongs to: the innermost, where one lies in another.
func markUsed(used map[string]bool, path string) bool {
	for end := len(path); end > 0; end = strings.LastIndexByte(path[:end], '/') {
		if _, listed := used[path[:end]]; listed {
			used[path[:end]] = true
			return true
		}
	}
	return false
}

// TestAssumptionsHaveTests: each assumption in docs/dev/dependencies.md names a file and tests that exist.
func TestAssumptionsHaveTests(t *testing.T) {
	exists := map[string]bool{}
	for _, s := range sources(t) {
		exists[s.name] = true
		for _, d := range s.ast.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && isTestFunction(s, f) {
				exists[s.dir+"."+f.Name.Name] = true
			}
		}
	}
	page, _ := readPage("", "dev/dependencies.md")
	tables := regexp.MustCompile(`\| assumption .*\n.*\n((?:\|.*\n)+)`).FindAllStringSubmatch(page, -1)
	if tables == nil {
		t.Fatal("docs/dev/dependencies.md lists no assumptions")
	}
	for _, table := range tables {
		for row := range strings.Lines(table[1]) {
			cells := strings.Split(row, "|")
			for name := range strings.SplitSeq(cells[2]+","+cells[3], ",") {
				if !exists[strings.Trim(name, " `")] {
					t.Errorf("there is no %q for the assumption:%s", name, cells[1])
				}
			}
		}
	}
}

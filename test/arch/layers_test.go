package arch

import (
	"go/ast"
	"go/types"
	"path"
	"regexp"
	"strings"
	"testing"
)

var quoted = regexp.MustCompile("`([^`]+)`")

// TestNoImportRunsUp holds the import graph to the table of layers in docs/dev/architecture.md.
// The packages of the tests are in no layer, so the product cannot import them either.
func TestNoImportRunsUp(t *testing.T) {
	page, _ := readPage("", "dev/architecture.md")
	_, table, _ := strings.Cut(page, "| layer | packages |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := map[string]int{"": 0} // main
	for i, row := range strings.Split(table, "\n") {
		for _, name := range quoted.FindAllStringSubmatch(row, -1) {
			rows[name[1]] = i
		}
	}
	layerOf := func(pkg string) int {
		for dir := pkg; dir != "."; dir = path.Dir(dir) {
			if row, listed := rows[dir]; listed {
				return row
			}
		}
		t.Fatalf("%s is in no layer", pkg)
		return 0
	}
	for s, imported := range productImports(t) {
		if layerOf(imported) < layerOf(s.dir) {
			t.Errorf("%s imports %s, which is in a higher layer", s.name, imported)
		}
	}
}

// TestLevelsHaveOneHome: what the members' versions allow is asked by name, in package compat.
func TestLevelsHaveOneHome(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || s.dir == "internal/compat" || strings.HasPrefix(s.dir, "test/") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			if name, ok := n.(*ast.SelectorExpr); ok && strings.HasPrefix(types.ExprString(name), "store.Level") {
				t.Errorf("%s:%d uses %s: name an ability in package compat", s.name, s.line(n), name.Sel)
			}
		}
	}
}

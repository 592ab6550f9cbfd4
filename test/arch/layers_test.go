package arch

import (
	"go/ast"
	"go/types"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var quoted = regexp.MustCompile("`([^`]+)`")

// TestNoImportRunsUp holds the import graph to the table of layers in docs/dev/architecture.md.
// The packages of the tests are in no layer, so the product cannot import them either.
func TestNoImportRunsUp(t *testing.T) {
	page, _ := readPage("", "dev/architecture.md")
	_, table, _ := strings.Cut(page, "| layer | folders |")
	table, _, _ = strings.Cut(table, "\n\n")
	rows := map[string]int{"": 0} // main
	for i, row := range strings.Split(table, "\n") {
		for _, name := range quoted.FindAllStringSubmatch(row, -1) {
			folder := name[1]
			_, listed := rows[folder]
			exists := slices.ContainsFunc(sources(t), func(s *source) bool { return folderOf(s.dir) == folder })
			if listed || !exists {
				t.Errorf("the table of layers names %s, which is a subfolder, a repetition or missing", folder)
			}
			rows[folder] = i
		}
	}
	layerOf := func(pkg string) int {
		row, listed := rows[folderOf(pkg)]
		if !listed {
			t.Fatalf("%s is in no layer", folderOf(pkg))
		}
		return row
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

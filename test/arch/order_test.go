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

// folderOf returns the name of a package's top folder, or of its folder directly below internal.
func folderOf(pkg string) string {
	name, _, _ := strings.Cut(strings.TrimPrefix(pkg, "internal/"), "/")
	return name
}

// importOrder returns the list of folders in docs/dev/architecture.md. Package main comes first.
func importOrder(t *testing.T) []string {
	page, _ := readPage("", "dev/architecture.md")
	_, list, found := strings.Cut(page, "only the folders after it in this list:**\n\n")
	if !found {
		t.Fatal("the architecture page has no list of folders")
	}
	list, _, _ = strings.Cut(list, "\n\n")
	order := []string{""}
	for _, name := range quoted.FindAllStringSubmatch(list, -1) {
		order = append(order, name[1])
	}
	return order
}

// TestImportsRunOneWay: a folder imports only the folders after it in the list, so there is no circle.
// The folder test is not in the list, so the product cannot import it.
func TestImportsRunOneWay(t *testing.T) {
	order := importOrder(t)
	for _, folder := range order {
		if !slices.ContainsFunc(sources(t), func(s *source) bool { return folderOf(s.dir) == folder }) {
			t.Errorf("the list of folders names %s, which does not exist", folder)
		}
	}
	place := func(pkg string) int {
		i := slices.Index(order, folderOf(pkg))
		if i < 0 {
			t.Fatalf("the list of folders lacks %s", folderOf(pkg))
		}
		return i
	}
	for s, imported := range productImports(t) {
		if place(imported) < place(s.dir) {
			t.Errorf("%s imports %s, whose folder comes earlier in the list", s.name, imported)
		}
	}
}

// TestLevelsHaveOneHome: what the members' versions allow is asked by name, in package compat.
func TestLevelsHaveOneHome(t *testing.T) {
	for _, s := range sources(t) {
		if s.test || s.dir == "store/compat" || strings.HasPrefix(s.dir, "test/") {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			if name, ok := n.(*ast.SelectorExpr); ok && strings.HasPrefix(types.ExprString(name), "store.Level") {
				t.Errorf("%s:%d uses %s: name an ability in package compat", s.name, s.line(n), name.Sel)
			}
		}
	}
}

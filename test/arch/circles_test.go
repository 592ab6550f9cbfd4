package arch

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// folderOf returns the top-level folder of a package, or its folder directly below internal.
func folderOf(pkg string) string {
	below := strings.TrimPrefix(pkg, "internal/")
	name, _, _ := strings.Cut(below, "/")
	return strings.TrimSuffix(pkg, below) + name
}

// TestFoldersFormNoCircle: the compiler forbids circles only among packages.
func TestFoldersFormNoCircle(t *testing.T) {
	imports := map[string][]string{}
	for s, imported := range productImports(t) {
		from, to := folderOf(s.dir), folderOf(imported)
		if from != to && !slices.Contains(imports[from], to) {
			imports[from] = append(imports[from], to)
		}
	}
	visited := map[string]bool{}
	var visit func(importers []string, folder string)
	visit = func(importers []string, folder string) {
		if i := slices.Index(importers, folder); i >= 0 {
			t.Errorf("a circle of imports: %s -> %s", strings.Join(importers[i:], " -> "), folder)
		}
		if visited[folder] {
			return
		}
		visited[folder] = true
		for _, imported := range imports[folder] {
			visit(append(importers, folder), imported)
		}
	}
	for _, folder := range slices.Sorted(maps.Keys(imports)) {
		visit(nil, folder)
	}
}

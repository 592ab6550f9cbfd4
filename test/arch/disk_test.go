package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// mayRename are the packages that rename files by themselves, and why.
var mayRename = map[string]string{
	"internal/host/fsys":          "it is the file system",
	"internal/host/fsys/fsystest": "it is the file system of tests",
	"internal/host/durable":       "it has the atomic write",
	"raft/wal":                    "a prepared segment gets its name while it is open and locked",
	"snapshot":                    "a record goes into the log between the sync and the rename",
	"internal/backup/past":        "it moves whole files that the log has given up",
	"internal/v3db/dbfile":        "a failure after the rename needs other steps than one before it",

	"internal/cluster/start/bootstrap": "it wraps the file system, and passes the call on",
}

func (s *source) inProduct() bool { return !s.test && !strings.HasPrefix(s.name, "test/") }

// TestOneAtomicWrite: no package has its own way to replace a file, which power-cut tests would not see.
func TestOneAtomicWrite(t *testing.T) {
	for _, s := range sources(t) {
		if !s.inProduct() || mayRename[s.dir] != "" {
			continue
		}
		for n := range ast.Preorder(s.ast) {
			name, ok := n.(*ast.SelectorExpr)
			if ok && name.Sel.Name == "Rename" && types.ExprString(name.X) != "durable" {
				t.Errorf("%s:%d renames a file: use internal/host/durable", s.name, s.line(n))
			}
		}
	}
}

// TestDataDirectoryNames: no path is joined from a literal that package datadir has a constant for.
func TestDataDirectoryNames(t *testing.T) {
	all := sources(t)
	home := all[slices.IndexFunc(all, func(s *source) bool { return s.name == "internal/host/datadir/datadir.go" })]
	var names []string
	for n := range ast.Preorder(home.ast) {
		if constant, ok := n.(*ast.ValueSpec); ok {
			names = append(names, pathElements(constant)...)
		}
	}
	if !slices.Contains(names, "member") {
		t.Fatalf("%s has only the names %q", home.name, names)
	}
	for _, s := range all {
		for n := range ast.Preorder(s.ast) {
			call, ok := n.(*ast.CallExpr)
			if !ok || !s.inProduct() {
				continue
			}
			callee := types.ExprString(call.Fun)
			if callee != "filepath.Join" && callee != "datadir.InMember" {
				continue
			}
			for _, name := range pathElements(call) {
				if callee == "datadir.InMember" || slices.Contains(names, name) {
					t.Errorf("%s:%d spells out %q: use a constant of internal/host/datadir", s.name, s.line(n), name)
				}
			}
		}
	}
}

// pathElements splits the string literals below a node at their slashes.
func pathElements(root ast.Node) (all []string) {
	for n := range ast.Preorder(root) {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			all = append(all, strings.Split(strings.Trim(literal.Value, "\"`"), "/")...)
		}
	}
	return all
}

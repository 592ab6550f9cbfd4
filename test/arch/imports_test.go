package arch

import (
	"go/ast"
	"iter"
	"slices"
	"strings"
	"testing"
)

const module = "pando"

// mayImport has the packages that are held to fewer imports than the order of folders allows, with all of ours
// that they may import. The state machine stays free of everything else, and so does the Go client,
// which other programs link.
var mayImport = map[string][]string{
	"tree":         {},
	"ttl":          {},
	"eventhistory": {},
	"store":        {"eventhistory", "store/jsonstring", "tree", "ttl"},
	"client":       {"internal/network/endpoint", "internal/network/endpoint/identity", "internal/network/urls", "internal/wait"},
}

// productImports yields each file of the product with each package of ours that it imports.
func productImports(t *testing.T) iter.Seq2[*source, string] {
	return func(yield func(*source, string) bool) {
		for _, s := range sources(t) {
			if s.test || s.extra || s.dir == "test" || strings.HasPrefix(s.dir, "test/") {
				continue
			}
			for path := range s.imports() {
				ours, isOurs := strings.CutPrefix(path, module+"/")
				if isOurs && !yield(s, ours) {
					return
				}
			}
		}
	}
}

func TestRestrictedImports(t *testing.T) {
	for s, imported := range productImports(t) {
		allowed, restricted := mayImport[s.dir]
		if restricted && !slices.Contains(allowed, imported) {
			t.Errorf("%s imports %s, which mayImport does not allow", s.name, imported)
		}
	}
}

// TestEngineAlias: the engine is imported as etcdraft everywhere, so that raft is always our package.
func TestEngineAlias(t *testing.T) {
	for _, s := range sources(t) {
		if name, used := s.imports()["go.etcd.io/raft/v3"]; used && name != "etcdraft" {
			t.Errorf("%s imports the engine as %q instead of etcdraft", s.name, name)
		}
	}
}

// deterministic are the packages that have to do the same on every member: time reaches them inside commands.
var deterministic = []string{"tree", "ttl", "store", "raft/voters"}

// TestStateMachineIsDeterministic: no clock, no goroutine, no chance, no I/O in the state machine.
func TestStateMachineIsDeterministic(t *testing.T) {
	forbidden := []string{"math/rand", "math/rand/v2", "crypto/rand", "os", "net", "syscall", "path/filepath"}
	clock := []string{"Now", "Since", "Until", "After", "AfterFunc", "NewTimer", "NewTicker", "Tick", "Sleep"}
	for _, s := range sources(t) {
		if s.test || !slices.Contains(deterministic, s.dir) {
			continue
		}
		for path := range s.imports() {
			if slices.Contains(forbidden, path) {
				t.Errorf("%s imports %s", s.name, path)
			}
		}
		ast.Inspect(s.ast, func(n ast.Node) bool {
			switch n := n.(type) {
			case *ast.GoStmt:
				t.Errorf("%s:%d starts a goroutine", s.name, s.line(n))
			case *ast.CallExpr:
				if name, ok := callOf(n, "time"); ok && slices.Contains(clock, name) {
					t.Errorf("%s:%d calls time.%s", s.name, s.line(n), name)
				}
			}
			return true
		})
	}
}

// callOf returns the function's name if the call is of the form pkg.Name(...).
func callOf(call *ast.CallExpr, pkg string) (string, bool) {
	sel, ok := call.Fun.(*ast.SelectorExpr)
	if !ok {
		return "", false
	}
	x, ok := sel.X.(*ast.Ident)
	return sel.Sel.Name, ok && x.Name == pkg
}

package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// TestNoWallClock: a test awaits conditions and sets no upper bound on a time that it measured.
// Benchmarks and files that use synctest are exempt; test/harness/timing is for the rest.
func TestNoWallClock(t *testing.T) {
	for _, s := range sources(t) {
		if _, virtual := s.imports()["testing/synctest"]; !s.test || virtual {
			continue
		}
		for _, d := range s.ast.Decls {
			if f, ok := d.(*ast.FuncDecl); ok && strings.HasPrefix(f.Name.Name, "Benchmark") {
				continue
			}
			for _, n := range bareWaits(d) {
				t.Errorf("%s:%d sleeps: await a condition, or see timing.Hold", s.name, s.line(n))
			}
			for _, n := range upperBounds(d) {
				t.Errorf("%s:%d judges by the wall clock: see timing.AtMost", s.name, s.line(n))
			}
		}
	}
}

func TestWallClockIsRecognized(t *testing.T) {
	for code, want := range map[string]int{
		`time.Sleep(d)`:                                 1,
		`<-time.After(d)`:                               1,
		`for range 3 { <-time.After(d) }`:               1,
		`for !done() { <-time.After(d) }`:               0,
		`select { case <-c: case <-time.After(d): }`:    0,
		`if time.Since(x) > d { t.Error() }`:            1,
		`if bad || d <= time.Since(x) { t.Fatal() }`:    1,
		`e := time.Since(x); if e > d { t.Errorf("") }`: 1,
		`if time.Since(x) < d { t.Error() }`:            0,
		`if time.Since(x) > patience { t.Fatal() }`:     0,
	} {
		f, err := parser.ParseExpr("func() {" + code + "}")
		if err != nil {
			t.Fatal(err)
		}
		if got := len(bareWaits(f)) + len(upperBounds(f)); got != want {
			t.Errorf("%s: %d findings, want %d", code, got, want)
		}
	}
}

// calls reports whether a node contains a call of one of the functions pkg.name.
func calls(root ast.Node, pkg string, names ...string) bool {
	for n := range ast.Preorder(root) {
		if call, ok := n.(*ast.CallExpr); ok {
			if name, ok := callOf(call, pkg); ok && slices.Contains(names, name) {
				return true
			}
		}
	}
	return false
}

// bareWaits finds statements that only let time pass. A case of a select is not one, and neither is
// the pause of a loop that polls.
func bareWaits(root ast.Node) (found []ast.Node) {
	allowed := map[ast.Stmt]bool{}
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.CommClause:
			allowed[n.Comm] = true
		case *ast.ForStmt:
			if _, counts := n.Post.(*ast.IncDecStmt); !counts {
				allowed[n.Post] = true
				for _, s := range n.Body.List {
					allowed[s] = true
				}
			}
		case *ast.ExprStmt:
			callee, _, _ := strings.Cut(types.ExprString(n.X), "(")
			if callee == "time.Sleep" || callee == "<-time.After" && !allowed[n] {
				found = append(found, n)
			}
		}
	}
	return found
}

// upperBounds finds comparisons that fail a test because time.Since exceeds anything but a patience.
func upperBounds(root ast.Node) (found []ast.Node) {
	measured := map[string]bool{}
	for n := range ast.Preorder(root) {
		if a, ok := n.(*ast.AssignStmt); ok {
			for i, value := range a.Rhs {
				if calls(value, "time", "Since") {
					measured[types.ExprString(a.Lhs[i])] = true
				}
			}
		}
	}
	for n := range ast.Preorder(root) {
		verdict, ok := n.(*ast.IfStmt)
		if !ok || !calls(verdict.Body, "t", "Error", "Errorf", "Fatal", "Fatalf") {
			continue
		}
		for n := range ast.Preorder(verdict.Cond) {
			more, less := sides(n)
			if more == nil || strings.Contains(strings.ToLower(types.ExprString(less)), "patience") {
				continue
			}
			if measured[types.ExprString(more)] || calls(more, "time", "Since") {
				found = append(found, n)
			}
		}
	}
	return found
}

// sides returns the greater and the lesser side of a comparison, or nil for any other node.
func sides(n ast.Node) (more, less ast.Expr) {
	if e, ok := n.(*ast.BinaryExpr); ok {
		switch e.Op {
		case token.GTR, token.GEQ:
			return e.X, e.Y
		case token.LSS, token.LEQ:
			return e.Y, e.X
		}
	}
	return nil, nil
}

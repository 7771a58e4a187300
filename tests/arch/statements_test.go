package arch

import (
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

const (
	sideEffectInHeader = "an if header may only set a variable for its condition; move the statement to a line of its own"
	mixedOperators     = "put parentheses around && inside ||"
)

// A denseForm is a piece of code that hides a statement or relies on operator precedence.
type denseForm struct {
	condition ast.Expr
	advice    string
}

func denseForms(root ast.Node) (found []denseForm) {
	for n := range ast.Preorder(root) {
		switch n := n.(type) {
		case *ast.IfStmt:
			if hasSideEffect(n) {
				found = append(found, denseForm{n.Cond, sideEffectInHeader})
			}
		case *ast.BinaryExpr:
			if n.Op == token.LOR && (isAnd(n.X) || isAnd(n.Y)) {
				found = append(found, denseForm{n, mixedOperators})
			}
		}
	}
	return found
}

// hasSideEffect reports whether the header of s does more than declare variables, or assign one that its condition reads.
func hasSideEffect(s *ast.IfStmt) bool {
	assignment, ok := s.Init.(*ast.AssignStmt)
	if !ok {
		return s.Init != nil
	}
	if assignment.Tok == token.DEFINE {
		return false
	}
	return !slices.ContainsFunc(assignment.Lhs, func(target ast.Expr) bool {
		variable, ok := target.(*ast.Ident)
		return ok && mentions(s.Cond, variable.Name)
	})
}

func mentions(e ast.Expr, name string) bool {
	for n := range ast.Preorder(e) {
		if id, ok := n.(*ast.Ident); ok && id.Name == name {
			return true
		}
	}
	return false
}

func isAnd(e ast.Expr) bool {
	b, ok := e.(*ast.BinaryExpr)
	return ok && b.Op == token.LAND
}

// The rule covers the linted source files of the product, whatever their build tags.
func TestOneStatementOnALine(t *testing.T) {
	list, err := os.ReadFile(filepath.Join("..", "..", ".ci", "lint-exempt.txt"))
	if err != nil {
		t.Fatal(err)
	}
	exempt := strings.Split(strings.ReplaceAll(string(list), "\r\n", "\n"), "\n")
	for _, f := range load(t) {
		if f.test || under(f.dir, "tests") || slices.Contains(exempt, f.path) {
			continue
		}
		for _, form := range denseForms(f.ast) {
			t.Errorf("%s, at the condition %q: %s", f.path, types.ExprString(form.condition), form.advice)
		}
	}
}

func TestDenseForms(t *testing.T) {
	for _, tc := range []struct{ code, want string }{
		{"if n++; n > 1 {}", sideEffectInHeader},
		{"if sweep(); debug {}", sideEffectInHeader},
		{"if c <- 1; ok {}", sideEffectInHeader},
		{"if r.known = true; r.known {}", sideEffectInHeader},
		{"if n = 0; ok {}", sideEffectInHeader},
		{"if ok {} else if n++; n > 1 {}", sideEffectInHeader},
		{"_ = a || b && c", mixedOperators},
		{"_ = a && b || c", mixedOperators},
		{"if err := f(); err != nil {}", ""},
		{"if r.n, err = f(); err != nil {}", ""},
		{"_ = a || (b && c)", ""},
		{"_ = (a || b) && c", ""},
	} {
		parsed, err := parser.ParseExpr("func() { " + tc.code + " }")
		if err != nil {
			t.Fatal(err)
		}
		got := ""
		for _, form := range denseForms(parsed) {
			got += form.advice
		}
		if got != tc.want {
			t.Errorf("%s: got %q, want %q", tc.code, got, tc.want)
		}
	}
}

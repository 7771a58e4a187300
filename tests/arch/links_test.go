package arch

import (
	"go/ast"
	"testing"
)

// Shutdown and monitoring see links only as links.Link, so they cannot overlook a kind.
func TestOneViewOfALink(t *testing.T) {
	for _, f := range load(t) {
		// jobs.go takes jobs back, which only a Sender can have.
		inShutdown := f.dir == "router/internal/shutdown" && f.path != f.dir+"/jobs.go"
		if f.test || f.dir != "router/control/live" && !inShutdown {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			var types []ast.Expr
			switch n := n.(type) {
			case *ast.TypeAssertExpr:
				types = append(types, n.Type)
			case *ast.CaseClause:
				types = n.List
			}
			for _, e := range types {
				if p, ok := e.(*ast.StarExpr); ok {
					if s, ok := p.X.(*ast.SelectorExpr); ok && (s.Sel.Name == "Sender" || s.Sel.Name == "Receiver") {
						t.Errorf("%s tests for %v.%v; use links.Link", f.path, s.X, s.Sel)
					}
				}
			}
			return true
		})
	}
}

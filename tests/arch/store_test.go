package arch

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"testing"

	"sluice/router/control/schema"
)

// A section type without a table would be ignored by start-up and reload.
func TestEveryTypeIsInTheStore(t *testing.T) {
	types, err := os.ReadFile("../../router/control/store/types.go")
	if err != nil {
		t.Fatal(err)
	}
	for _, section := range schema.FileNames() {
		if !bytes.Contains(types, fmt.Appendf(nil, "Section: %q", section)) {
			t.Errorf("the store has no table for %s", section)
		}
	}
}

// Package router only assembles. Logic belongs in a package of its own.
func TestRouterStaysSmall(t *testing.T) {
	var fields, methods int
	for _, f := range load(t) {
		if f.dir != "router" || f.test {
			continue
		}
		for n := range ast.Preorder(f.ast) {
			switch n := n.(type) {
			case *ast.TypeSpec:
				if n.Name.Name == "Router" {
					fields = n.Type.(*ast.StructType).Fields.NumFields()
				}
			case *ast.FuncDecl:
				if n.Recv != nil && !n.Name.IsExported() && types.ExprString(n.Recv.List[0].Type) == "*Router" {
					methods++
				}
			}
		}
	}
	if fields > 20 || methods > 15 {
		t.Errorf("Router has %d fields and %d unexported methods; the limits are 20 and 15", fields, methods)
	}
}

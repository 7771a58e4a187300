package arch

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/types"
	"os"
	"path/filepath"
	"testing"

	"sluice/router/control/schema"
)

// A section type without a table would be ignored by start-up and reload.
func TestEveryTypeIsInTheStore(t *testing.T) {
	types, err := os.ReadFile("../../router/internal/assembly/store/types.go")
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
	var lines, fields, methods int
	for _, f := range load(t) {
		if f.dir != "router" || f.test {
			continue
		}
		text, err := os.ReadFile(filepath.Join("../..", f.path))
		if err != nil {
			t.Fatal(err)
		}
		lines += bytes.Count(text, []byte("\n"))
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
	t.Logf("%d lines; Router has %d fields and %d unexported methods", lines, fields, methods)
	if lines > 1400 || fields > 20 || methods > 15 {
		t.Error("the limits are 1400, 20 and 15")
	}
}

package arch

import (
	"go/ast"
	"regexp"
	"testing"
)

// The router's own capabilities, properties and hidden addresses are declared in package wire.
func TestWireNamesAreInOnePlace(t *testing.T) {
	wireName := regexp.MustCompile(`^"(sluice\.[a-z-]+:?|\S*\$sluice\.\S+)"$`)
	exempt := map[string]bool{
		"router/wire":            true,
		"router/address":         true, // Protocol, which the parser of addresses needs
		"router/control/enroll":  true, // names of files
		"router/control/tracing": true, // attributes of spans
	}
	for _, f := range load(t) {
		if f.test || !under(f.dir, "router") || exempt[f.dir] {
			continue
		}
		ast.Inspect(f.ast, func(n ast.Node) bool {
			if literal, ok := n.(*ast.BasicLit); ok && wireName.MatchString(literal.Value) {
				t.Errorf("%s spells out %s; declare it in router/wire", f.path, literal.Value)
			}
			return true
		})
	}
}

package arch

import (
	"go/ast"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// inspectForward calls f for each node in the source of package forward, with the declaration that it is in.
func inspectForward(t *testing.T, f func(in string, n ast.Node)) {
	for _, file := range load(t) {
		if file.dir != "router/forward" || file.test {
			continue
		}
		var in string
		for n := range ast.Preorder(file.ast) {
			switch n := n.(type) {
			case *ast.FuncDecl:
				in = n.Name.Name
			case *ast.GenDecl:
				if spec, ok := n.Specs[0].(*ast.TypeSpec); ok {
					in = spec.Name.Name
				}
			}
			f(in, n)
		}
	}
}

// Every rule for waiting messages holds for all of them, because they enter a queue in one place.
func TestOneWayIntoAQueue(t *testing.T) {
	callers := map[string][]string{}
	inspectForward(t, func(in string, n ast.Node) {
		if call, ok := n.(*ast.CallExpr); ok {
			if method, ok := call.Fun.(*ast.SelectorExpr); ok {
				callers[method.Sel.Name] = append(callers[method.Sel.Name], in)
			}
		}
	})
	for method, want := range map[string]string{"Push": "wait", "PutBack": "putBack"} {
		if got := callers[method]; !slices.Equal(got, []string{want}) {
			t.Errorf("Queue.%s is called by %v, want only %s", method, got, want)
		}
	}
}

// A second kind of queue would lack the rules of the first.
func TestNoOtherContainerOfMessages(t *testing.T) {
	allowed := map[string]string{
		"lane.queue":       "the queue",
		"parcel.batch":     "emptied before Forward returns",
		"waiting.dropping": "emptied when the address is unlocked",
		"multicast.shared": "only counts the entries of a delivery",
	}
	elements := []string{"links.Delivery", "links.Copy", "entry", "dropping"}
	inspectForward(t, func(in string, n ast.Node) {
		spec, ok := n.(*ast.StructType)
		if !ok {
			return
		}
		for _, field := range spec.Fields.List {
			kind := types.ExprString(field.Type)
			holds := slices.ContainsFunc(elements, func(e string) bool { return strings.Contains(kind, e) })
			if !holds || !strings.Contains(kind, "[") && !strings.Contains(kind, "chan ") {
				continue
			}
			for _, name := range field.Names {
				key := in + "." + name.Name
				if allowed[key] == "" {
					t.Errorf("%s is a %s: messages wait in lanes only", key, kind)
				}
				delete(allowed, key)
			}
		}
	})
	for key := range allowed {
		t.Errorf("%s is allowed, and does not exist", key)
	}
}

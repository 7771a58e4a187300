package arch

import (
	"go/ast"
	"go/types"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// Each link from the tour of the code to a Go file names a function, method or type that this file declares. The name
// may begin with its package, as in [`relay.Receiver.Transfer`](../../router/broker/relay/receiver.go).
func TestGuideLinksNameDeclarations(t *testing.T) {
	const page = "router/forward/README.md"
	text, err := os.ReadFile("../../" + page)
	if err != nil {
		t.Fatal(err)
	}
	files := make(map[string]*ast.File)
	for _, f := range load(t) {
		files[f.path] = f.ast
	}
	found := regexp.MustCompile(`\[([^\]]*)\]\(([^)]*\.go)\)`).FindAllStringSubmatch(string(text), -1)
	if len(found) < 50 {
		t.Fatalf("%s has only %d links to Go files", page, len(found))
	}
	for _, link := range found {
		name, target := strings.Trim(link[1], "`"), path.Join(path.Dir(page), link[2])
		f := files[target]
		if f == nil {
			t.Errorf("%s links %s to %s, which does not exist", page, name, target)
			continue
		}
		names := declaredNames(f)
		if !slices.Contains(names, name) && !slices.Contains(names, strings.TrimPrefix(name, f.Name.Name+".")) {
			t.Errorf("%s links %s to %s, which does not declare it", page, name, target)
		}
	}
}

// declaredNames returns the names of the types and functions that f declares, and those of its methods as Type.Method.
func declaredNames(f *ast.File) (names []string) {
	for _, decl := range f.Decls {
		switch decl := decl.(type) {
		case *ast.FuncDecl:
			name := decl.Name.Name
			if decl.Recv != nil {
				receiver, _, _ := strings.Cut(types.ExprString(decl.Recv.List[0].Type), "[")
				name = strings.TrimPrefix(receiver, "*") + "." + name
			}
			names = append(names, name)
		case *ast.GenDecl:
			for _, spec := range decl.Specs {
				if spec, ok := spec.(*ast.TypeSpec); ok {
					names = append(names, spec.Name.Name)
				}
			}
		}
	}
	return names
}

package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"slices"
	"strings"
)

// fakeTimeTests lists the tests and fuzz targets of a package that reach synctest.Test, directly or through its other
// test code. It follows names and not types, so it may list too many.
func fakeTimeTests(dir fs.FS) (tests []string, err error) {
	users, err := parseUsers(dir)
	if err != nil {
		return nil, err
	}
	seen := map[string]bool{}
	for queue := []string{"Test"}; len(queue) > 0; queue = queue[1:] {
		for _, name := range users[queue[0]] {
			if seen[name] {
				continue
			}
			seen[name] = true
			queue = append(queue, name)
			if strings.HasPrefix(name, "Test") || strings.HasPrefix(name, "Fuzz") {
				tests = append(tests, name)
			}
		}
	}
	slices.Sort(tests)
	return tests, nil
}

// users maps an identifier to the functions, methods and package variables that mention it.
type users map[string][]string

func parseUsers(dir fs.FS) (users, error) {
	names, err := fs.Glob(dir, "*_test.go")
	if err != nil {
		return nil, err
	}
	u := users{}
	for _, name := range names {
		source, err := fs.ReadFile(dir, name)
		if err != nil {
			return nil, err
		}
		file, err := parser.ParseFile(token.NewFileSet(), name, source, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		ast.Inspect(file, u.visit)
	}
	return u, nil
}

func (u users) visit(n ast.Node) (descend bool) {
	switch n := n.(type) {
	case *ast.FuncDecl:
		u.add(n.Name.Name, n)
	case *ast.ValueSpec:
		for _, name := range n.Names {
			u.add(name.Name, n)
		}
	default:
		return true
	}
	return false
}

func (u users) add(user string, declaration ast.Node) {
	for n := range ast.Preorder(declaration) {
		if id, ok := n.(*ast.Ident); ok {
			u[id.Name] = append(u[id.Name], user)
		}
	}
}

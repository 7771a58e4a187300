package compat

import (
	"fmt"
	"go/ast"
	"go/importer"
	"go/parser"
	"go/token"
	"go/types"
	"io"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
)

// A program can use the members of a type that it cannot name, if a public signature leads there. apidiff misses
// those of internal packages.
func TestReachableMembers(t *testing.T) {
	eachRelease(t, func(r *release) bool { return r.fixedMembers }, func(t *testing.T, old, current version) {
		before, after := old.publicPackages(t), current.publicPackages(t)
		d := typeDiff{seen: map[[2]string]bool{}}
		for _, path := range slices.Sorted(maps.Keys(before)) {
			if after[path] == nil {
				t.Fatalf("gone since %s: package %s", old.name, path)
			}
			d.comparePackages(before[path], after[path])
		}
		t.Logf("public signatures reach %d members of hidden types", d.hiddenMembers)
		if d.hiddenMembers < 400 {
			t.Error("expected at least 400")
		}
		for _, problem := range d.breaks {
			t.Errorf("since %s: %s", old.name, problem)
		}
	})
}

func isInternal(path string) bool { return strings.Contains(path+"/", "/internal/") }

// publicPackages loads the compiler's export data.
func (v version) publicPackages(t *testing.T) map[string]*types.Package {
	t.Helper()
	list, err := tool(v.source, "go", "list", "-export", "-f", `{{if and .Export (ne .Name "main")}}{{.ImportPath}} {{.Export}}{{end}}`, "./...")
	must(t, err)
	files, packages := map[string]string{}, map[string]*types.Package{}
	loader := importer.ForCompiler(token.NewFileSet(), "gc", func(path string) (io.ReadCloser, error) { return os.Open(files[path]) })
	for line := range strings.Lines(list) {
		path, file, _ := strings.Cut(strings.TrimSpace(line), " ")
		if !isInternal(path) {
			files[path] = file
			packages[path], err = loader.Import(path)
			must(t, err)
		}
	}
	return packages
}

// A typeDiff walks two versions of an API side by side. It pairs the module's types by where they are used, so a
// hidden type may be renamed or moved.
type typeDiff struct {
	seen          map[[2]string]bool
	hiddenMembers int
	breaks        []string
}

func (d *typeDiff) comparePackages(old, current *types.Package) {
	for _, name := range old.Scope().Names() {
		if token.IsExported(name) {
			d.compareObjects(old.Path()+"."+name, old.Scope().Lookup(name), current.Scope().Lookup(name))
		}
	}
}

func (d *typeDiff) compareObjects(path string, old, current types.Object) {
	if current == nil {
		d.breaks = append(d.breaks, path+" is gone")
		return
	}
	d.compareTypes(path, old.Type(), current.Type())
}

func (d *typeDiff) compareTypes(path string, old, current types.Type) {
	old, current = types.Unalias(old), types.Unalias(current)
	pair := [2]string{old.String(), current.String()}
	if d.seen[pair] {
		return
	}
	d.seen[pair] = true
	oldShape, oldParts := shape(old)
	currentShape, currentParts := shape(current)
	if oldShape != currentShape || len(oldParts) != len(currentParts) {
		d.breaks = append(d.breaks, fmt.Sprintf("%s has changed from %s to %s", path, old, current))
		return
	}
	for i := range oldParts {
		d.compareTypes(path, oldParts[i], currentParts[i])
	}
	named, isNamed := old.(*types.Named)
	if isNamed {
		if !inModule(named) {
			return
		}
		path = named.String()
	}
	for _, name := range memberNames(old, map[types.Type]bool{}) {
		was, _, _ := types.LookupFieldOrMethod(old, true, nil, name)
		is, _, _ := types.LookupFieldOrMethod(current, true, nil, name)
		if was == nil { // ambiguous or unexported
			continue
		}
		if isNamed && (!named.Obj().Exported() || isInternal(named.Obj().Pkg().Path())) {
			d.hiddenMembers++
		}
		d.compareObjects(path+"."+name, was, is)
	}
}

func inModule(t *types.Named) bool {
	return t.Obj().Pkg() != nil && strings.HasPrefix(t.Obj().Pkg().Path(), "sluice/")
}

// shape splits a type into what must stay equal and the types that it is made of, apart from its members.
func shape(t types.Type) (kind string, parts []types.Type) {
	switch t := t.(type) {
	case *types.Named:
		if inModule(t) {
			return shape(t.Underlying())
		}
		return t.Origin().String(), slices.Collect(t.TypeArgs().Types())
	case *types.Signature:
		for _, tuple := range []*types.Tuple{t.Params(), t.Results()} {
			for v := range tuple.Variables() {
				parts = append(parts, v.Type())
			}
		}
		return fmt.Sprint("func ", t.Params().Len(), t.Variadic()), parts
	case *types.Basic:
		return types.Typ[t.Kind()].Name(), nil
	case *types.Array:
		return fmt.Sprint("array ", t.Len()), []types.Type{t.Elem()}
	case *types.Chan:
		return fmt.Sprint("chan ", t.Dir()), []types.Type{t.Elem()}
	case *types.Map:
		parts = []types.Type{t.Key(), t.Elem()}
	case interface{ Elem() types.Type }:
		parts = []types.Type{t.Elem()}
	}
	return fmt.Sprintf("%T", t), parts
}

// memberNames returns the fields and methods of t, including the promoted ones.
func memberNames(t types.Type, seen map[types.Type]bool) (names []string) {
	if seen[t] {
		return nil
	}
	seen[t] = true
	if named, ok := types.Unalias(t).(*types.Named); ok {
		for method := range named.Methods() {
			names = append(names, method.Name())
		}
	}
	switch t := t.Underlying().(type) {
	case *types.Interface:
		for method := range t.Methods() {
			names = append(names, method.Name())
		}
	case *types.Struct:
		for field := range t.Fields() {
			names = append(names, field.Name())
			if !field.Embedded() {
				continue
			}
			embedded := field.Type()
			if pointer, ok := embedded.(*types.Pointer); ok {
				embedded = pointer.Elem()
			}
			names = append(names, memberNames(embedded, seen)...)
		}
	}
	return names
}

func TestTypeDiff(t *testing.T) {
	const source = `package p
		func New() map[string]*outer
		type outer struct { *base; Next []inner; private unused }
		type base struct{ Promoted int }
		type inner struct{}
		func (*inner) Method(arg int8)
		type unused struct{ Unreachable int }`
	load := func(text string) *types.Package {
		fset := token.NewFileSet()
		file, err := parser.ParseFile(fset, "p.go", text, 0)
		must(t, err)
		p, err := (&types.Config{IgnoreFuncBodies: true}).Check("sluice/p", fset, []*ast.File{file}, nil)
		must(t, err)
		return p
	}
	for _, c := range []struct {
		from, to string
		breaks   int
	}{
		{"Method", "Renamed", 1}, {"Promoted", "Renamed", 1}, {"int8", "int16", 1}, {"arg", "a, b", 1}, {"[]inner", "inner", 1},
		{"inner", "renamed", 0}, {"arg", "renamed", 0}, {"Unreachable", "Renamed", 0}, {"private", "Added", 0},
	} {
		d := typeDiff{seen: map[[2]string]bool{}}
		d.comparePackages(load(source), load(strings.ReplaceAll(source, c.from, c.to)))
		if len(d.breaks) != c.breaks {
			t.Errorf("%s becomes %s: got %q, want %d breaks", c.from, c.to, d.breaks, c.breaks)
		}
	}
}

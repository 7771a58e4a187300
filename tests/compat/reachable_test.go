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
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/txtar"
)

// A program can use the members of a type that it cannot name, if a public signature leads there. apidiff misses
// those of internal packages. No further internal type may become reachable, since that would release its members.
func TestReachableMembers(t *testing.T) {
	eachRelease(t, func(r *release) bool { return r.fixedMembers }, func(t *testing.T, old, current version) {
		after := current.publicPackages(t)
		d := diffTypes(old.publicPackages(t), after)
		t.Logf("public signatures reach %d members of hidden types", d.hiddenMembers)
		if d.hiddenMembers < 400 {
			t.Error("expected at least 400")
		}
		for _, problem := range d.breaks {
			t.Errorf("since %s: %s", old.name, problem)
		}
		for _, problem := range d.newInternalTypes(after) {
			t.Errorf("since %s: %s; keep it in an unexported field", old.name, problem)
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
	successors    map[string]string // the current full name of each reachable type, by its old one
	usedBy        map[string]string // a declaration that leads to each, by its old name
}

// diffTypes compares two versions of the public packages.
func diffTypes(before, after map[string]*types.Package) *typeDiff {
	d := &typeDiff{seen: map[[2]string]bool{}, successors: map[string]string{}, usedBy: map[string]string{}}
	for _, path := range slices.Sorted(maps.Keys(before)) {
		if after[path] == nil {
			d.breaks = append(d.breaks, "package "+path+" is gone")
			continue
		}
		d.comparePackages(before[path], after[path])
	}
	return d
}

// newInternalTypes describes the internal types that current reaches, and that replace no type of the old version.
func (d *typeDiff) newInternalTypes(current map[string]*types.Package) (problems []string) {
	reachable := diffTypes(current, current).usedBy
	for _, name := range d.successors {
		delete(reachable, name)
	}
	for _, name := range slices.Sorted(maps.Keys(reachable)) {
		if path, _, _ := strings.Cut(name, "."); isInternal(path) {
			problems = append(problems, reachable[name]+" exposes the internal type "+name)
		}
	}
	return problems
}

var (
	// changedType matches a line of apidiff, with the directory of the package and both types.
	changedType = regexp.MustCompile(`^- \./([\w/]+)\.[^:]+: changed from (.+) to (.+)$`)
	// internalType matches the full name of a type of an internal package.
	internalType = regexp.MustCompile(`sluice(/\w+)*/internal(/\w+)*\.\w+`)
)

// onlyMoves reports whether a line of apidiff says no more than that internal types were moved or renamed.
func (d *typeDiff) onlyMoves(line string) bool {
	m := changedType.FindStringSubmatch(line)
	if m == nil {
		return false
	}
	dir, from, to := m[1], m[2], m[3]
	moved := internalType.ReplaceAllStringFunc(from, func(name string) string {
		return strings.TrimPrefix(d.successors[name], "sluice/"+dir+".") // apidiff omits the package's own path
	})
	return moved == to && from != to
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
		d.pairNames(path, named, current)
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

// pairNames records the successor of a type. It must be the same everywhere, because a program may pass the result
// of one function to another.
func (d *typeDiff) pairNames(path string, old *types.Named, current types.Type) {
	was, is := fullName(old), fullName(current)
	switch first := d.successors[was]; first {
	case "":
		d.successors[was] = is
		d.usedBy[was] = path
	case is:
	default:
		d.breaks = append(d.breaks, fmt.Sprintf("%s is now %s in %s, but %s in %s", was, first, d.usedBy[was], is, path))
	}
}

// fullName returns the package path and name of a type, without type arguments.
func fullName(t types.Type) string {
	if named, ok := t.(*types.Named); ok && inModule(named) {
		return named.Obj().Pkg().Path() + "." + named.Obj().Name()
	}
	return t.String()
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

type packageSet map[string]*types.Package

func (s packageSet) Import(path string) (*types.Package, error) { return s[path], nil }

// compile returns the public packages of an archive that has one file for each package, after those that it imports.
func compile(t *testing.T, archive string) map[string]*types.Package {
	t.Helper()
	fset, packages := token.NewFileSet(), packageSet{}
	config := types.Config{IgnoreFuncBodies: true, Importer: packages}
	for _, f := range txtar.Parse([]byte(archive)).Files {
		file, err := parser.ParseFile(fset, f.Name, f.Data, 0)
		must(t, err)
		packages[f.Name], err = config.Check(f.Name, fset, []*ast.File{file}, nil)
		must(t, err)
	}
	maps.DeleteFunc(packages, func(path string, _ *types.Package) bool { return isInternal(path) })
	return packages
}

func TestTypeDiff(t *testing.T) {
	const source = `-- sluice/p --
		package p
		func New() map[string]*outer
		type outer struct { *base; Next []inner; private unused }
		type base struct{ Promoted int }
		type inner struct{}
		func (*inner) Method(arg int8)
		type unused struct{ Unreachable int }`
	for _, c := range []struct {
		from, to string
		breaks   int
	}{
		{"Method", "Renamed", 1}, {"Promoted", "Renamed", 1}, {"int8", "int16", 1}, {"arg", "a, b", 1}, {"[]inner", "inner", 1},
		{"inner", "renamed", 0}, {"arg", "renamed", 0}, {"Unreachable", "Renamed", 0}, {"private", "Added", 0},
	} {
		d := diffTypes(compile(t, source), compile(t, strings.ReplaceAll(source, c.from, c.to)))
		if len(d.breaks) != c.breaks {
			t.Errorf("%s becomes %s: got %q, want %d breaks", c.from, c.to, d.breaks, c.breaks)
		}
	}
}

func TestTypeDiff_InternalTypes(t *testing.T) {
	const source = `-- sluice/internal/old --
		package q
		type Used struct{ Field int }
		type Other struct{ Field int }
-- sluice/p --
		package p
		import "sluice/internal/old"
		func New() q.Used
		func Use(q.Used)
		type Front struct{ private q.Other }`
	for _, c := range []struct {
		name, from, to  string
		breaks, exposed int
	}{
		{"only moved", "", "", 0, 0},
		{"renamed", "Used", "Renamed", 0, 0},
		{"member renamed", "Field", "Renamed", 1, 0},
		{"split", "Use(q.Used)", "Use(q.Other)", 1, 1},
		{"new field", "private", "Public", 0, 1},
		{"embedded", "private", "", 0, 1},
		{"new alias", "type Front", "type Alias = q.Other; type Front", 0, 1},
		{"new member of an internal type", "Used struct{", "Used struct{ Next func() []Other;", 0, 1},
	} {
		moved := strings.ReplaceAll(source, "internal/old", "internal/group/new")
		after := compile(t, strings.ReplaceAll(moved, c.from, c.to))
		d := diffTypes(compile(t, source), after)
		exposed := d.newInternalTypes(after)
		if len(d.breaks) != c.breaks || len(exposed) != c.exposed {
			t.Errorf("%s: got %q and %q, want %d and %d", c.name, d.breaks, exposed, c.breaks, c.exposed)
		}
	}
}

func TestTypeDiff_OnlyMoves(t *testing.T) {
	d := typeDiff{successors: map[string]string{
		"sluice/internal/a.T": "sluice/internal/b.T",
		"sluice/internal/a.U": "sluice/p.folded",
		"sluice/q.Public":     "sluice/internal/b.Public",
	}}
	for change, want := range map[string]bool{
		"changed from func(*sluice/internal/a.T) to func(*sluice/internal/b.T)":     true,
		"changed from func(*sluice/internal/a.T) to func(*sluice/internal/b.T) int": false,
		"changed from sluice/internal/a.U to folded":                                true,
		"changed from sluice/internal/a.U to sluice/internal/b.T":                   false,
		"changed from sluice/q.Public to sluice/internal/b.Public":                  false,
		"changed from Alias to Alias":                                               false,
		"removed":                                                                   false,
	} {
		if got := d.onlyMoves("- ./p.Name: " + change); got != want {
			t.Errorf("%s: got %v, want %v", change, got, want)
		}
	}
}

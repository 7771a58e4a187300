package api

import (
	"errors"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"io/fs"
	"maps"
	"path"
	"slices"
	"strings"
)

const module = "sluice"

// Names returns the sorted API of the source tree: "sluice/links" for a public package, "sluice/links.Sender" for a
// declaration, and "sluice/links.Sender.Close" for a field or method. It includes the files of all build tags.
func Names(tree fs.FS) ([]string, error) {
	l := loader{fset: token.NewFileSet(), files: map[string][]*ast.File{}, packages: map[string]*types.Package{}}
	if err := l.parse(tree); err != nil {
		return nil, err
	}
	names := nameSet{}
	for importPath := range l.files {
		if isInternal(importPath) {
			continue
		}
		pkg, err := l.Import(importPath)
		if err != nil {
			return nil, err
		}
		names[importPath] = true
		for _, name := range pkg.Scope().Names() {
			if object := pkg.Scope().Lookup(name); object.Exported() {
				names.addObject(importPath+"."+name, object)
			}
		}
	}
	return slices.Sorted(maps.Keys(names)), nil
}

func isInternal(importPath string) bool { return strings.Contains(importPath+"/", "/internal/") }

// A loader type-checks the module's declarations without running the go command or reading its dependencies.
type loader struct {
	fset     *token.FileSet
	files    map[string][]*ast.File // by import path
	packages map[string]*types.Package
}

// parse reads every importable package outside tests/.
func (l *loader) parse(tree fs.FS) error {
	return fs.WalkDir(tree, ".", func(name string, entry fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case entry.IsDir() && name != "." && isExcluded(tree, name):
			return fs.SkipDir
		case entry.IsDir(), !isSource(entry.Name()):
			return nil
		}
		text, err := fs.ReadFile(tree, name)
		if err != nil {
			return err
		}
		file, err := parser.ParseFile(l.fset, name, text, parser.SkipObjectResolution)
		if err == nil && file.Name.Name != "main" {
			importPath := path.Join(module, path.Dir(name))
			l.files[importPath] = append(l.files[importPath], file)
		}
		return err
	})
}

func isHidden(base string) bool { return strings.HasPrefix(base, ".") || strings.HasPrefix(base, "_") }

func isSource(base string) bool {
	return strings.HasSuffix(base, ".go") && !strings.HasSuffix(base, "_test.go") && !isHidden(base)
}

func isExcluded(tree fs.FS, dir string) bool {
	base := path.Base(dir)
	if slices.Contains([]string{"tests", "bin", "dist"}, dir) || base == "testdata" || isHidden(base) {
		return true
	}
	_, err := fs.Stat(tree, path.Join(dir, "go.mod"))
	return err == nil
}

// Import implements types.Importer. Type errors are expected and ignored: other modules are missing, and files for
// different platforms declare the same names.
func (l *loader) Import(importPath string) (*types.Package, error) {
	if l.files[importPath] == nil {
		return nil, errors.New("not in this module")
	}
	if l.packages[importPath] == nil {
		pkg := types.NewPackage(importPath, "")
		l.packages[importPath] = pkg
		config := types.Config{Importer: l, IgnoreFuncBodies: true, Error: func(error) {}}
		_ = types.NewChecker(&config, l.fset, pkg, nil).Files(l.files[importPath])
	}
	return l.packages[importPath], nil
}

type nameSet map[string]bool

// addObject adds a name, and the members that are spelled out in its declaration.
func (s nameSet) addObject(name string, object types.Object) {
	s[name] = true
	_, isType := object.(*types.TypeName)
	_, isStruct := object.Type().(*types.Struct)
	if isType || isStruct {
		s.addMembers(name, object.Type(), map[*types.TypeName]bool{})
	}
}

// addMembers adds the exported fields and methods of t. It includes the members of an aliased or embedded type, unless that
// type is public, in which case they are listed under its own name.
func (s nameSet) addMembers(owner string, t types.Type, seen map[*types.TypeName]bool) {
	t = types.Unalias(t)
	if pointer, ok := t.(*types.Pointer); ok {
		t = types.Unalias(pointer.Elem())
	}
	if named, ok := t.(*types.Named); ok {
		if seen[named.Obj()] || isListedElsewhere(named.Obj(), owner) {
			return
		}
		seen[named.Obj()] = true
		for method := range named.Methods() {
			s.addMember(owner, method)
		}
	}
	switch t := t.Underlying().(type) {
	case *types.Struct:
		for field := range t.Fields() {
			s.addMember(owner, field)
			if field.Embedded() {
				s.addMembers(owner, field.Type(), seen)
			}
		}
	case *types.Interface:
		for method := range t.Methods() {
			s.addMember(owner, method)
		}
	}
}

func (s nameSet) addMember(owner string, member types.Object) {
	if member.Exported() {
		s.addObject(owner+"."+member.Name(), member)
	}
}

func isListedElsewhere(t *types.TypeName, owner string) bool {
	return t.Exported() && !isInternal(t.Pkg().Path()) && owner != t.Pkg().Path()+"."+t.Name()
}

package arch

import (
	"maps"
	"slices"
	"strings"
	"testing"
)

// If a directory has tests in both p and p_test, Go compiles every package between p_test and p again, for that
// test binary alone. One helper, such as amqptest, is cheap. The router takes a minute.
func TestTestsDoNotRecompileDependents(t *testing.T) {
	imports, externalImports := importGraph{}, importGraph{}
	hasInternalTests := map[string]bool{}
	for _, f := range load(t) {
		switch {
		case !f.test:
			imports.add(f)
		case strings.HasSuffix(f.ast.Name.Name, "_test"):
			externalImports.add(f)
		default:
			hasInternalTests[f.dir] = true
		}
	}
	for dir := range hasInternalTests {
		again := slices.DeleteFunc(imports.closure(externalImports[dir]), func(other string) bool {
			return !slices.Contains(imports.closure(imports[other]), dir)
		})
		if len(again) > 1 {
			t.Errorf("the external tests of %s recompile %v; move them to a directory of their own", dir, again)
		}
	}
}

// An importGraph maps a directory to those of this module that it imports.
type importGraph map[string][]string

func (g importGraph) add(f file) {
	for _, path := range f.imports {
		if dir, ours := strings.CutPrefix(path, module); ours && !slices.Contains(g[f.dir], dir) {
			g[f.dir] = append(g[f.dir], dir)
		}
	}
}

// closure returns roots and all their dependencies.
func (g importGraph) closure(roots []string) []string {
	seen := map[string]bool{}
	for queue := slices.Clone(roots); len(queue) > 0; queue = queue[1:] {
		if dir := queue[0]; !seen[dir] {
			seen[dir] = true
			queue = append(queue, g[dir]...)
		}
	}
	return slices.Sorted(maps.Keys(seen))
}

package arch

import (
	"go/ast"
	"go/token"
	"go/types"
	"slices"
	"strings"
	"testing"
)

// eachValue visits the declarations of constants and variables in a file.
func (f file) eachValue(visit func(*ast.ValueSpec)) {
	for n := range ast.Preorder(f.ast) {
		if spec, ok := n.(*ast.ValueSpec); ok {
			visit(spec)
		}
	}
}

// stringsIn returns the string literals below n, with their quotes.
func stringsIn(n ast.Node) (list []string) {
	for n := range ast.Preorder(n) {
		if literal, ok := n.(*ast.BasicLit); ok && literal.Kind == token.STRING {
			list = append(list, literal.Value)
		}
	}
	return list
}

// rowNames returns the first string in each row of a table.
func rowNames(t *testing.T, dir, table string) (names []string) {
	t.Helper()
	for _, f := range load(t) {
		if f.dir != dir {
			continue
		}
		f.eachValue(func(spec *ast.ValueSpec) {
			if spec.Names[0].Name == table {
				for _, row := range spec.Values[0].(*ast.CompositeLit).Elts {
					names = append(names, stringsIn(row)[0])
				}
			}
		})
	}
	if len(names) == 0 {
		t.Fatalf("%s has no table %s", dir, table)
	}
	return names
}

func wantSubset(t *testing.T, some, all []string, otherwise string) {
	t.Helper()
	for _, name := range some {
		if !slices.Contains(all, name) {
			t.Error(name, otherwise)
		}
	}
}

// A wait reason is private to the package that decides it, so the compiler cannot check the tables that list them.
func TestWaitReasonsAreListed(t *testing.T) {
	const live = "router/control/live"
	var all, inStatus []string
	for _, f := range load(t) {
		if f.test {
			continue
		}
		f.eachValue(func(spec *ast.ValueSpec) {
			if spec.Type == nil || !strings.HasSuffix(types.ExprString(spec.Type), "WaitReason") {
				return
			}
			all = append(all, stringsIn(spec)...)
			if f.dir != live && f.dir != "router/forward/pending" { // theirs do not change waitsFor
				inStatus = append(inStatus, stringsIn(spec)...)
			}
		})
	}
	classes := rowNames(t, live, "waitClasses")
	wantSubset(t, inStatus, classes, "needs a row in waitClasses in "+live)
	wantSubset(t, classes, inStatus, "is in waitClasses, but is no reason of a link")
	wantSubset(t, all, rowNames(t, "tests/e2e", "waitScenarios"), "needs a row in waitScenarios in tests/e2e")
}

func TestStreamProblemsHaveKnownCauses(t *testing.T) {
	worded := rowNames(t, "router/control/live/internal/problems", "streamProblems")
	wantSubset(t, worded, rowNames(t, "links", "streamCauseNames"), "is in streamProblems, but no stream waits for it")
}

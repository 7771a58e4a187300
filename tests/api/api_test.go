package api

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"testing/fstest"

	"github.com/google/go-cmp/cmp"
)

func TestExportedNames(t *testing.T) {
	names, err := Names(os.DirFS("../.."))
	if err != nil {
		t.Fatal(err)
	}
	read := func(name string) string {
		text, err := os.ReadFile(name)
		if err != nil {
			t.Fatal(err)
		}
		return string(text)
	}
	for _, problem := range check(names, strings.Fields(read("released.txt")), read("additions.txt")) {
		t.Error(problem)
	}
}

// check compares the names in the source with those released and those added since.
func check(names, released []string, additions string) (problems []string) {
	current, old, added := setOf(names), setOf(released), nameSet{}
	for i, line := range strings.Split(additions, "\n") {
		words := strings.Fields(line)
		if len(words) == 0 || strings.HasPrefix(words[0], "#") {
			continue
		}
		name, problem := words[0], ""
		switch {
		case !current[name]:
			problem = "is not exported; remove the line"
		case old[name]:
			problem = "is already released; remove the line"
		case added[name]:
			problem = "is listed twice; remove the line"
		case len(words) == 1:
			problem = "has no reason; add it after the name"
		}
		if added[name] = true; problem != "" {
			problems = append(problems, fmt.Sprintf("tests/api/additions.txt:%d: %s %s", i+1, name, problem))
		}
	}
	for _, name := range names {
		switch pkg, _, _ := strings.Cut(name, "."); {
		case old[name]:
		case name == pkg:
			problems = append(problems, name+" is a new public package; move it below an internal folder")
		case old[pkg] && !added[name]:
			problems = append(problems, name+" is newly exported; unexport it, or add it with the reason to tests/api/additions.txt")
		}
	}
	for _, name := range released {
		if !current[name] {
			problems = append(problems, name+" was released and is gone; keep it in deprecated.go")
		}
	}
	return problems
}

func setOf(names []string) nameSet {
	s := nameSet{}
	for _, name := range names {
		s[name] = true
	}
	return s
}

func TestCheck(t *testing.T) {
	for _, c := range []struct{ name, source, additions, want string }{
		{"unchanged", "p p.A", "# a comment\n\n", ""},
		{"listed", "p p.A p.A.B", "p.A.B  the router calls it\n", ""},
		{"unlisted", "p p.A p.A.B", "", "p.A.B is newly exported"},
		{"no reason", "p p.A p.B", "\np.B\n", "additions.txt:2: p.B has no reason"},
		{"stale", "p p.A", "p.B why\n", "p.B is not exported"},
		{"released", "p p.A", "p.A why\n", "p.A is already released"},
		{"twice", "p p.A p.B", "p.B why\np.B why\n", "additions.txt:2: p.B is listed twice"},
		{"package", "p p.A q q.A", "", "q is a new public package"},
		{"listed package", "p p.A q q.A", "q why\nq.A why\n", "q is a new public package"},
		{"removed", "p", "", "p.A was released and is gone"},
	} {
		problems := check(strings.Fields(c.source), []string{"p", "p.A"}, c.additions)
		if len(problems) != min(len(c.want), 1) || !strings.Contains(strings.Join(problems, ""), c.want) {
			t.Errorf("%s: got %q, want %q", c.name, problems, c.want)
		}
	}
}

func TestNames(t *testing.T) {
	tree := fstest.MapFS{}
	for name, text := range map[string]string{
		"p/p.go": `package p
			import ("io"; "sync"; "sluice/p/internal/in")
			const C, c = 1, 2
			var V struct{ F int }
			func F() {}
			type S struct { A, b int; *base; sync.Mutex; G[int]; Nested struct{ N int } }
			func (*S) M(io.Reader) {}
			func (S) m() {}
			type base struct { *base; Promoted int }
			func (base) Method() {}
			type G[T any] struct{}
			func (G[T]) Get() {}
			type I interface { io.Closer; small; Own() }
			type small interface{ Small() }
			type Public = S
			type Leak = in.T
			type unused struct{ X int }`,
		"p/p_unix.go":         "package p; func Both() {}",
		"p/p_windows.go":      "package p; func Both() {}; func Windows() {}",
		"p/p_test.go":         "package p; func Helper() {}",
		"p/internal/in/in.go": "package in; type T struct{ X int }; func (T) Y() {}; func Z() {}",
		"p/testdata/x.go":     "not Go",
		"empty/doc.go":        "package empty",
		"cmd/c/main.go":       "package main; func X() {}",
		"tests/t/t.go":        "package t; func X() {}",
		"other/go.mod":        "module other",
		"other/o.go":          "package other; func X() {}",
	} {
		tree[name] = &fstest.MapFile{Data: []byte(text)}
	}
	want := nameSet{"sluice/empty": true, "sluice/p": true}
	for name := range strings.FieldsSeq(`Both C F G G.Get I I.Own I.Small Leak Leak.X Leak.Y Public
		S S.A S.G S.M S.Method S.Mutex S.Nested S.Nested.N S.Promoted V V.F Windows`) {
		want["sluice/p."+name] = true
	}
	got, err := Names(tree)
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff(slices.Sorted(maps.Keys(want)), got); diff != "" {
		t.Errorf("(-want +got)\n%s", diff)
	}
}

package arch

import (
	"os"
	"slices"
	"strings"
	"testing"
)

// Git for Windows converts line ends by default, which would break the embedded schema and guide.
func TestCheckoutKeepsLineEnds(t *testing.T) {
	text, err := os.ReadFile("../../.gitattributes")
	if err != nil || !slices.Contains(strings.Split(string(text), "\n"), "* -text") {
		t.Errorf(`.gitattributes must have the line "* -text" (%v)`, err)
	}
}

// Tests that can run a command must replace the user's home, by importing tests/harness/home or a package that does.
func TestTestsHaveTheirOwnHome(t *testing.T) {
	source, withTests := importGraph{}, importGraph{}
	for _, f := range load(t) {
		withTests.add(f)
		if !f.test {
			source.add(f)
		}
	}
	for dir, imports := range withTests {
		hasTests := slices.ContainsFunc(load(t), func(f file) bool { return f.test && f.dir == dir })
		linked := append(source.closure(imports), dir)
		if hasTests && slices.Contains(linked, "cmd/internal/command") && !slices.Contains(linked, "tests/harness/home") {
			t.Errorf(`the tests of %s could use the real contexts.yaml; import _ "sluice/tests/harness/home"`, dir)
		}
	}
}

package tooling

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sluice/tests/harness"
)

var (
	runsTests    = regexp.MustCompile(`\bgo (test|run \./tests/replay) `)
	choosesTests = regexp.MustCompile(`-short=false| -run |go run \./tests/replay `)
)

// testCommands returns the commands with which a make target would run tests.
func testCommands(t *testing.T, target string) (commands []string) {
	t.Helper()
	out := newWorkspace(t).run("make", "-C", harness.Root(), "--dry-run", "GO=go", "MAKE=true", target)
	for line := range strings.Lines(strings.ReplaceAll(out, "\\\n", "")) {
		if runsTests.MatchString(line) {
			commands = append(commands, line)
		}
	}
	if len(commands) == 0 {
		t.Fatalf("make %s runs no tests:\n%s", target, out)
	}
	return commands
}

// A target that relied on the default of -short would skip its suites, and pass.
func TestNoTargetIsQuickByDefault(t *testing.T) {
	for target := range strings.FieldsSeq("test compat ci-cores ci-race ci-load ci-clients test-others test-portable test-full test-race " +
		"test-applications test-external test-load test-plain test-platforms race pressure fuzz schedules soak-mixed") {
		for _, command := range testCommands(t, target) {
			if !choosesTests.MatchString(command) {
				t.Errorf("make %s runs only the quick tests: %s", target, command)
			}
		}
	}
}

// A skipped test names the target that runs it. That target must require the tools, and include the slow tests.
func TestSkipMessagesNameTheRightTarget(t *testing.T) {
	commands := map[string][]string{}
	checked := map[string]bool{}
	for _, file := range sourceFiles(t) {
		dir := path.Dir(file)
		if checked[dir] || !strings.HasSuffix(file, "_test.go") || !strings.Contains(read(t, path.Join(harness.Root(), file)), `"sluice/tests/harness"`) {
			continue
		}
		checked[dir] = true
		target := harness.MakeTarget(dir)
		if commands[target] == nil {
			commands[target] = testCommands(t, target)
		}
		runsSuite := func(command string) bool {
			words := strings.Fields(command)
			return slices.Contains(words, "./"+dir) && strings.HasPrefix(command, `SLUICE_BIN="/`) && !slices.Contains(words, "-short")
		}
		if !slices.ContainsFunc(commands[target], runsSuite) {
			t.Errorf("make %s does not run all tests of %s: %q", target, dir, commands[target])
		}
	}
	if !checked["tests/mesh"] {
		t.Errorf("tests/mesh is not among the suites: %v", checked)
	}
}

package tooling

import (
	"strings"
	"testing"
)

func TestStagesReportAFailure(t *testing.T) {
	w := newWorkspace(t, ".ci/stages")
	w.write("Makefile", "good:\n\t@echo ran with CI=$(CI) SEED_REQUIRED=$(SEED_REQUIRED)\nbad:\n\t@false\n")
	wantOutput(t, w.run("bash", ".ci/stages", "good"), "ran with CI=1 SEED_REQUIRED=1", "total")
	for args, continues := range map[string]bool{"bad good": false, "-k bad good": true} {
		out, err := w.try("bash", "-c", "bash .ci/stages "+args)
		if err == nil || strings.Contains(out, "ran with") != continues {
			t.Errorf("%s: %v\n%s", args, err, out)
		}
		wantOutput(t, out, "FAILED", "total")
	}
}

func TestMarkedSelectsTestsByTheirDirective(t *testing.T) {
	w := newWorkspace(t, ".ci/marked")
	w.write("a_test.go", "//ci:cores\nfunc TestA(t) {}\nfunc TestB(t) {}\n//ci:cores\nfunc TestC_1(t) {}\n")
	wantOutput(t, w.run("bash", ".ci/marked", "cores", ".", "--", "echo", "go"), "go -run ^(TestA|TestC_1)$ .")
	if out, err := w.try("bash", ".ci/marked", "clients", ".", "--", "true"); err == nil {
		t.Errorf("a stage without tests passes: %s", out)
	}
}

func TestHelpListsTheMainTargets(t *testing.T) {
	wantOutput(t, newWorkspace(t, "Makefile").run("make", "help"), "build bin/sluice", "release-check", "test-deps")
}

func TestHalvesFailWithEitherHalf(t *testing.T) {
	w := newWorkspace(t, ".ci/halves")
	w.write("binary", `echo "$2"; [[ $2 != "$1"* ]]`)
	for failing, fails := range map[string]bool{"neither": false, "-test.run": true, "-test.skip": true} {
		out, err := w.try("bash", ".ci/halves", "bash", "binary", failing)
		if (err != nil) != fails {
			t.Errorf("%s fails, and the result is %v", failing, err)
		}
		wantOutput(t, out, "-test.run=^Test[A-L]", "-test.skip=^Test[A-L]")
	}
}

func TestFuzzRepeatsOnlyAfterTheFuzzersOwnDeadline(t *testing.T) {
	const deadline = "    context deadline exceeded\n"
	for name, c := range map[string]struct {
		firstOutput, secondStatus string
		passes                    bool
	}{
		"the fuzzer's deadline": {deadline, "0", true},
		"a second failure":      {deadline, "1", false},
		"a failing input":       {deadline + "    Failing input written to testdata/fuzz/FuzzA/1\n", "0", false},
		"while minimizing":      {"fuzz: minimizing 9-byte failing input file\n" + deadline, "0", false},
		"the target's deadline": {"    a_test.go:9: context deadline exceeded\n", "0", false},
	} {
		w := newWorkspace(t, ".ci/fuzz")
		w.write("output", c.firstOutput)
		w.write("fuzzer", `[ -e output ] || exit "$1"; cat output; rm output; exit 1`)
		if out, err := w.try("bash", ".ci/fuzz", "bash", "fuzzer", c.secondStatus); (err == nil) != c.passes {
			t.Errorf("%s: the result is %v\n%s", name, err, out)
		}
	}
}

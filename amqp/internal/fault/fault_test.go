package fault

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

var here = Scope{"amqp/internal/fault"}

//go:noinline
func outOfRange(i int) int { return []int{1}[i] }

func TestGuardContainsAPanicInItsScope(t *testing.T) {
	var logged string
	r := &Recorder{Log: func(cause string, stack []byte) { logged = cause + string(stack) }}
	if !r.Guard(here, func() { outOfRange(0) }) || r.Count() != 0 {
		t.Error("an error without a panic")
	}
	if r.Guard(here, func() { outOfRange(1) }) || r.Count() != 1 || !strings.Contains(logged, "index out of range") || !strings.Contains(logged, "fault.outOfRange") {
		t.Errorf("%d errors: %s", r.Count(), logged)
	}
	if r.Guard(nil, func() { _ = strings.Repeat("a", -1) }) || r.Count() != 2 {
		t.Error("a panic of a library was not contained")
	}
}

func TestOtherPanicsEndTheProcess(t *testing.T) {
	r := &Recorder{Log: func(string, []byte) {}}
	cases := map[string]func(){
		"outside the scope": func() { r.Guard(Filter, func() { outOfRange(1) }) },
		"strict":            func() { r.Strict.Store(true); r.Guard(here, func() { outOfRange(1) }) },
		"escalated":         func() { defer Escalate(); outOfRange(1) },
	}
	if f := cases[os.Getenv("FAULT_CASE")]; f != nil {
		defer func() { _ = recover() }() // as net/http would
		f()
		return
	}
	for name := range cases {
		cmd := exec.CommandContext(t.Context(), os.Args[0], "-test.run=^TestOtherPanicsEndTheProcess$", "-test.timeout=1m")
		cmd.Env = append(os.Environ(), "FAULT_CASE="+name)
		if out, err := cmd.CombinedOutput(); err == nil || !strings.HasPrefix(string(out), "panic: runtime error: index") || !strings.Contains(string(out), "fault.outOfRange") {
			t.Errorf("%s: %v\n%s", name, err, out)
		}
	}
}

func TestReportPanicsInTestBuilds(t *testing.T) {
	strict := new(Recorder)
	strict.Strict.Store(true)
	for _, r := range []*Recorder{nil, strict} {
		func() {
			defer func() {
				if got := recover(); got != "BUG: x" {
					t.Errorf("got %v", got)
				}
			}()
			r.Report("x")
		}()
	}
}

func TestScopesNamePackages(t *testing.T) {
	for _, pkg := range slices.Concat(Handshake, Login, Filter, Query, HTTP) {
		if _, err := os.Stat(filepath.Join("..", "..", "..", pkg, "doc.go")); err != nil {
			t.Error(err)
		}
	}
}

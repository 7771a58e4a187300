package admincmd

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/cmd/internal/command/commandtest"
	"sluice/cmd/internal/management"
	"sluice/cmd/internal/management/agenttest"
)

// A reattachScript describes how a router answers the steps of REATTACH.
type reattachScript struct {
	pending, exchanges []any
	jobs               int32
	unfinished         []int32 // messages under way at each step "stop"; the last figure repeats
	refusedStep        string
	status             int // of the refusal
}

func (s reattachScript) agent() *agenttest.Agent {
	answer := func(r *management.Request) any {
		switch r.Properties["step"] {
		case "list":
			return map[string]any{"pending": s.pending, "exchanges": s.exchanges, "jobs": s.jobs}
		case "stop":
			if len(s.unfinished) == 0 {
				break
			}
			n := s.unfinished[0]
			if len(s.unfinished) > 1 {
				s.unfinished = s.unfinished[1:]
			}
			if n > 0 {
				return map[string]any{"q": n}
			}
		}
		return map[string]any{}
	}
	return &agenttest.Agent{
		Tables: map[string]*agenttest.Table{
			"router":         {Attributes: []string{"id", "mode"}, Rows: [][]any{{"R", "standalone"}}},
			"router.address": {Attributes: []string{"key"}},
		},
		Operations: map[string]func(*management.Request) any{"REATTACH": answer},
		Fail: func(r *management.Request) error {
			if r.Properties["step"] == s.refusedStep {
				return &management.StatusError{Code: s.status}
			}
			return nil
		},
	}
}

// reattachSteps returns the steps that an agent has received, with their addresses.
func reattachSteps(a *agenttest.Agent) (steps []string) {
	for _, r := range a.Asked() {
		if r.Operation == "REATTACH" {
			steps = append(steps, fmt.Sprint(r.Properties["step"], r.Body))
		}
	}
	return steps
}

// Exchanges are stopped and resumed with the pending addresses, but not switched. Every stop is followed by a resume.
func TestStepsOfReattach(t *testing.T) {
	commandtest.StartSignalHandling()
	q, x := []any{"q"}, []any{"x"}
	for _, c := range []struct {
		name, line    string
		script        reattachScript
		steps, output string
	}{
		{"nothing pending", "reattach q", reattachScript{}, "list[q]", "no change is pending\nok"},
		{"idle", "reattach", reattachScript{pending: []any{"q", "p"}, exchanges: x},
			"list[] stop[p q x] stop[p q x] switch[p q] resume[p q x]", "the new settings apply to 2 addresses at 1 router: p, q\nok"},
		{"message in transit", "reattach", reattachScript{pending: q, unfinished: []int32{0, 1, 0}},
			"list[] stop[q] stop[q] stop[q] stop[q] switch[q] resume[q]", "apply to 1 address at 1 router: q\nok"},
		{"not drained", "--wait 1ms reattach", reattachScript{pending: q, exchanges: x, unfinished: []int32{3}},
			"list[] stop[q x] list[q] resume[q x]", "and drops pre-settled ones"},
		{"not drained, with jobs", "--wait 1ms reattach", reattachScript{pending: q, jobs: 2, unfinished: []int32{3}},
			"list[] stop[q] list[q] resume[q]", "pre-settled ones. It also drops 2 jobs"},
		{"forced", "--wait 1ms --force reattach", reattachScript{pending: q, exchanges: x, jobs: 1, unfinished: []int32{3}},
			"list[] stop[q x] list[q] switch[q] resume[q x]", "q; --force has dropped 1 job"},
		{"list refused", "reattach", reattachScript{refusedStep: "list", status: 403}, "list[]", "403 Forbidden"},
		{"stop refused", "reattach", reattachScript{pending: q, exchanges: x, refusedStep: "stop", status: 403},
			"list[] stop[q x] resume[q x]", "403 Forbidden"},
		{"switch refused", "reattach", reattachScript{pending: q, exchanges: x, refusedStep: "switch", status: 403},
			"list[] stop[q x] stop[q x] switch[q] resume[q x]", "so run the command again"},
		{"resume refused", "reattach", reattachScript{pending: q, refusedStep: "resume", status: 403},
			"list[] stop[q] stop[q] switch[q] resume[q]", "403 Forbidden"},
		{"not implemented", "reattach", reattachScript{refusedStep: "list", status: 501}, "list[]", "no router can reattach links"},
		{"bad request", "reattach", reattachScript{refusedStep: "list", status: 400}, "list[]", "no router can reattach links"},
	} {
		t.Run(c.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				a := c.script.agent()
				if got := manageAt(t, a)(c.line); !strings.Contains(got, c.output) {
					t.Errorf("the output is %q, want %q in it", got, c.output)
				}
				if got := strings.Join(reattachSteps(a), " "); got != c.steps {
					t.Errorf("steps:\n got %s\nwant %s", got, c.steps)
				}
			})
		})
	}
}

func TestReattachSplitsLongLists(t *testing.T) {
	commandtest.StartSignalHandling()
	synctest.Test(t, func(t *testing.T) {
		a, long := reattachScript{}.agent(), strings.Repeat("n", maxNameBytes/2)
		manageAt(t, a)("reattach " + long + "1 " + long + "2 q")
		if got := reattachSteps(a); !slices.Equal(got, []string{"list[" + long + "1 " + long + "2]", "list[q]"}) {
			t.Errorf("got %d requests: %.20q", len(got), got)
		}
	})
}

func TestFirstFailureOfAStep(t *testing.T) {
	a, b := &management.Node{Name: "A"}, &management.Node{Name: "B"}
	silent, refused := &management.NoAnswer{Name: "A", Timeout: time.Second}, errors.New("refused")
	for force, want := range map[bool]error{false: silent, true: refused} {
		r := &reattachment{managing: &managing{force: force, stderr: new(strings.Builder)}, nodes: []*management.Node{a, b}}
		if err := r.failure([]answer{{node: a, err: silent}, {node: b, err: refused}}); !errors.Is(err, want) || !slices.Equal(r.nodes, []*management.Node{b}) {
			t.Errorf("force %v: got %v, and the routers %v", force, err, r.nodes)
		}
	}
}

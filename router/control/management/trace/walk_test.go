package trace

import (
	"strings"
	"testing"
)

// maxOutput bounds what any state and answer may lead to.
const maxOutput = 64 * maxState

// Whatever comes back from a client, the walk goes on or ends with an error, and its output is bounded.
func FuzzContinue(f *testing.F) {
	long := strings.Repeat("x", 50<<10)
	f.Add(`{"root":{"kind":"router","next":{"router":"B","behind":["B","C"]}}}`, `{"steps":[{"kind":"receiver","status":"delivered"}]}`, 0)
	f.Add(`{"root":{"next":{"via":"lookup","then":{"via":"lookup"}}}}`, `null`, 501)
	f.Add(`{"root":{"kind":"router","next":{"router":"B","to":"`+long+`","behind":[`+strings.Repeat(`"C",`, 1000)+`"C"]}}}`, `null`, 501)
	f.Add(`{"root":{"kind":"router","steps":[`+strings.Repeat(`{"next":{"router":"`+long+`"}},`, 3)+strings.Repeat(`{"next":{}},`, 5000)+`{}]}}`, `null`, 0)
	f.Add(`{"root":`+strings.Repeat(`{"steps":[`, 4000)+`{"next":{}}`+strings.Repeat(`]}`, 4000)+`}`, `{}`, 0)
	f.Fuzz(func(t *testing.T, state, answer string, status int) {
		round, err := Continue(state, []Answer{{Text: answer, Status: status}})
		if err == nil && (round.Result == nil) == (len(round.Questions) == 0) {
			t.Errorf("the round must have either a result or questions: %+v", round)
		}
		if n := len(encode(round)); n > maxOutput {
			t.Errorf("the round has %d bytes", n)
		}
	})
}

// The routers behind an older one are listed only while that is cheap, since each repeats the arrival.
func TestRoutersBehindAreBounded(t *testing.T) {
	s := &Step{Kind: Router, Next: &Arrival{Router: "B", To: strings.Repeat("x", 50<<10), Behind: strings.Fields(strings.Repeat("C ", 1000))}}
	new(walk).fail(s, Answer{Status: 501})
	if n := len(encode(s)); n > 2*maxState || s.Steps[len(s.Steps)-1].Kind != Omitted {
		t.Errorf("the step has %d bytes and %d steps", n, len(s.Steps))
	}
}

func TestForgedArrivals(t *testing.T) {
	for _, at := range []string{
		`{"via":"lookup"}`, `{"via":"lookup","then":{"via":"lookup","then":{}}}`, `{"then":{}}`, `{"visited":[` + strings.Repeat("1,", maxVisited) + `1]}`,
	} {
		if _, err := Reply(`{"at":`+at+`}`, func(*Query, *Arrival, *Step, int) {}); err == nil {
			t.Errorf("the question %.60s was answered", at)
		}
		if _, err := Continue(`{"root":{"next":`+at+`}}`, []Answer{{Text: "{}"}}); err == nil {
			t.Errorf("the state %.60s was taken", at)
		}
	}
}

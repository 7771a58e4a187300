package trace

import "testing"

// Whatever comes back from a client, the walk goes on or ends with an error.
func FuzzContinue(f *testing.F) {
	f.Add(`{"root":{"kind":"router","next":{"router":"B","behind":["B","C"]}}}`, `{"steps":[{"kind":"receiver","status":"delivered"}]}`, 0)
	f.Add(`{"root":{"next":{"via":"lookup","then":{"via":"lookup"}}}}`, `null`, 501)
	f.Fuzz(func(t *testing.T, state, answer string, status int) {
		round, err := Continue(state, []Answer{{Text: answer, Status: status}})
		if err == nil && (round.Result == nil) == (len(round.Questions) == 0) {
			t.Errorf("the round must have either a result or questions: %+v", round)
		}
	})
}

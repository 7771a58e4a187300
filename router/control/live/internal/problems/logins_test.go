package problems

import (
	"strings"
	"testing"

	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
)

func TestOnlyRepeatedWrongLoginsAreAProblem(t *testing.T) {
	for _, c := range []struct {
		attempts, rule string // each attempt is a user and a host
		want           int
	}{
		{"a@1", refusals.Authentication, 0},
		{"a@1 a@1 b@2 b@2", refusals.Authentication, 0},
		{"a@1 a@1 a@1 b@2", refusals.Authentication, 1},
		{"a@1 b@1 c@1", refusals.Authentication, 3},
		{"a@1 a@2 a@3", refusals.Authentication, 3},
		{"a@1", "policy", 1},
	} {
		var record refusals.Record
		var s Snapshot
		for attempt := range strings.FieldsSeq(c.attempts) {
			user, host, _ := strings.Cut(attempt, "@")
			record.Add(measure.Refusal{Kind: measure.LoginRefusal, AtLogin: true, User: user, Host: host, Rule: c.rule}, s.Now)
		}
		s.Refusals = record.Rows(s.Now)
		if got := len(refusedLogins(&s)); got != c.want {
			t.Errorf("%s by %s: %d problems, want %d", c.attempts, c.rule, got, c.want)
		}
	}
}

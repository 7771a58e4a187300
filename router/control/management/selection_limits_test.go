package management

import (
	"slices"
	"strings"
	"testing"

	"sluice/amqp/encoding"
)

func TestLimitsOfASelection(t *testing.T) {
	repeated := func(v any, n int) []any { return slices.Repeat([]any{v}, n) }
	condition := func(attributes int, test string, v any) encoding.Map {
		return encoding.Map{{Key: "attributes", Value: repeated("name", attributes)}, {Key: test, Value: v}}
	}
	for i, c := range []struct {
		key   string
		value any
		valid bool
	}{
		{"where", nil, true},
		{"limit", "1", false},
		{"limit", int32(0), true},
		{"limit", int32(-1), false},
		{"orderBy", repeated("name", maxTerms), true},
		{"orderBy", repeated("name", maxTerms+1), false},
		{"where", repeated(condition(1, "topic", "a"), maxTerms), true},
		{"where", repeated(condition(1, "topic", "a"), maxTerms+1), false},
		{"where", []any{condition(0, "topic", "a")}, false},
		{"where", []any{condition(maxTerms, "topic", "a")}, true},
		{"where", []any{condition(maxTerms+1, "topic", "a")}, false},
		{"where", []any{condition(1, "topic", true)}, false},
		{"where", []any{condition(1, "topic", strings.Repeat("a", maxTopic))}, true},
		{"where", []any{condition(1, "topic", strings.Repeat("a", maxTopic+1))}, false},
		{"where", []any{condition(1, "contains", "a")}, false},
		{"where", []any{condition(1, "contains", repeated("a", maxTerms))}, true},
		{"where", []any{condition(1, "contains", repeated("a", maxTerms+1))}, false},
	} {
		if _, err := parseSelection(encoding.Map{{Key: c.key, Value: c.value}}); (err == nil) != c.valid {
			t.Errorf("case %d (%s): got %v", i, c.key, err)
		}
	}
}

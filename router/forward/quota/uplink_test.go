package quota

import (
	"slices"
	"testing"

	"sluice/amqp/encoding"
)

func TestParseValues_RefusesWhatIsOutOfRange(t *testing.T) {
	ones := slices.Repeat([]any{int64(1)}, 2*int(reportedTotals)-1)
	for _, test := range []struct {
		value any
		ok    bool
	}{
		{slices.Concat(ones, []any{int64(maxReported)}), true},
		{slices.Concat(ones, []any{int64(maxReported), "a later field"}), true},
		{slices.Concat(ones, []any{int64(maxReported + 1)}), false},
		{slices.Concat(ones, []any{int64(-1)}), false},
		{slices.Concat(ones, []any{"1"}), false},
		{ones, false},
		{"no list", false},
	} {
		b, err := encoding.AppendAny(nil, test.value)
		d := encoding.NewDecoder(b)
		r := parseValues(&d)
		if err != nil || (r != nil) != test.ok || test.ok && (r.User[reportedTotals-1] != maxReported || r.Connection[reportedTotals-1] != 1) {
			t.Errorf("%v: got %v, %v", test.value, r, err)
		}
	}
}

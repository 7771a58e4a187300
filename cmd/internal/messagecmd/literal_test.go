package messagecmd

import (
	"testing"
	"time"
)

func TestLiteralShowsTheType(t *testing.T) {
	for want, v := range map[string]any{
		"red":                      "red",
		`"34"`:                     "34",
		`"true"`:                   "true",
		`""`:                       "",
		"34":                       int32(34),
		"34.0":                     34.0,
		"1e+30":                    1e30,
		"null":                     nil,
		"1970-01-01T00:00:01Z":     time.Unix(1, 0),
		`{7: [1, "2", 2.5, null]}`: map[any]any{7: []any{1, "2", float32(2.5), nil}},
	} {
		if got := literal(v); got != want {
			t.Errorf("%#v is printed as %s, want %s", v, got, want)
		}
	}
}

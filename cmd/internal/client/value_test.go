package client

import (
	"math"
	"testing"
)

func TestNumbersThatJSONLacksBecomeText(t *testing.T) {
	for _, c := range []struct{ in, want any }{
		{1.5, 1.5},
		{math.NaN(), "NaN"},
		{math.Inf(1), "+Inf"},
		{float32(math.Inf(-1)), "-Inf"},
	} {
		if got := jsonValue(c.in); got != c.want {
			t.Errorf("%v: got %#v, want %#v", c.in, got, c.want)
		}
	}
}

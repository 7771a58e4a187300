package transport

import (
	"testing"
	"time"
)

func TestSettleRate(t *testing.T) {
	type settlements struct{ second, n int }
	for name, c := range map[string]struct {
		events []settlements
		second int
		want   uint32
	}{
		"none":                            {nil, 3, 0},
		"the first interval is under way": {[]settlements{{100, 50}}, 104, 0},
		"it is complete":                  {[]settlements{{100, 50}, {104, 50}}, 105, 20},
		"the second is under way":         {[]settlements{{100, 50}, {106, 500}}, 109, 10},
		"the second is complete":          {[]settlements{{100, 50}, {106, 500}}, 110, 100},
		"a pause":                         {[]settlements{{100, 50}}, 110, 0},
		"one message after a pause":       {[]settlements{{100, 5000}, {900, 1}}, 901, 0},
		"rounded":                         {[]settlements{{100, 3}}, 106, 1},
	} {
		var r settleRate
		for _, e := range c.events {
			r.add(int64(e.second)*int64(time.Second), e.n)
		}
		if got := r.perSecond(int64(c.second) * int64(time.Second)); got != c.want {
			t.Errorf("%s: %d a second, want %d", name, got, c.want)
		}
	}
}

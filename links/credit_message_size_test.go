package links

import (
	"slices"
	"testing"
)

func TestSizeEstimate(t *testing.T) {
	for _, c := range []struct {
		name  string
		eager bool
		sizes []int64
		want  int64
	}{
		{"no message", false, nil, 0},
		{"empty message", true, []int64{0}, 1},
		{"large first message", false, []int64{8000}, 1},
		{"one large message", false, []int64{80, 80, 8000}, 80},
		{"alternating sizes", false, []int64{80, 8000, 80, 8000}, 80},
		{"two large messages", false, []int64{80, 9000, 8000}, 8000},
		{"eager", true, []int64{80, 8000}, 8000},
		{"shrinks by an eighth", false, []int64{8080, 8080, 80}, 7080},
		{"converges", true, append([]int64{1 << 40}, slices.Repeat([]int64{80}, 250)...), 80},
	} {
		e := SizeEstimate{Eager: c.eager}
		for _, n := range c.sizes {
			e.Add(n)
		}
		if got := e.Bytes(); got != c.want {
			t.Errorf("%s: got %d, want %d", c.name, got, c.want)
		}
	}
}

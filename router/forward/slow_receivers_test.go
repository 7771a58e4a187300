package forward

import "testing"

func TestLagExceeds(t *testing.T) {
	type sweep struct {
		done        uint32
		outstanding int
	}
	const limit = 2 // sweeps
	for _, c := range []struct {
		name   string
		sweeps []sweep
		want   int // the sweep at which the limit is exceeded; -1 for none
	}{
		{"hung", []sweep{{0, 5}, {0, 5}, {0, 5}}, 2},
		{"busy, but gets through", []sweep{{0, 5}, {5, 9}, {14, 3}, {17, 8}, {25, 1}}, -1},
		{"too slow", []sweep{{0, 10}, {3, 10}, {6, 10}}, 2},
		{"idle in between", []sweep{{0, 5}, {0, 5}, {5, 0}, {5, 1}, {5, 1}}, -1},
		{"most have expired", []sweep{{0, 10}, {1, 1}, {2, 4}, {3, 3}}, -1},
		{"the count wraps", []sweep{{1<<32 - 2, 5}, {3, 5}, {4, 4}, {5, 3}}, 3},
	} {
		g, got := lag{}, -1
		for i, s := range c.sweeps {
			if g.measure(limit, int64(i+1), s.done, s.outstanding) && got < 0 {
				got = i
			}
		}
		if got != c.want {
			t.Errorf("%s: exceeded at sweep %d, want %d", c.name, got, c.want)
		}
	}
}

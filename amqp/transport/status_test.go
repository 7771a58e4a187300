package transport

import (
	"testing"
	"time"
)

func TestSaturated(t *testing.T) {
	const ms = int64(time.Millisecond)
	for _, c := range []struct {
		name    string
		blocked [][2]int64 // from and until, in milliseconds
		now     int64
		want    bool
	}{
		{"never blocked", nil, 1000, false},
		{"blocked for 600 ms", [][2]int64{{0, 600}}, 600, false},
		{"blocked for 800 ms", [][2]int64{{0, 800}}, 800, true},
		{"twice for 400 ms", [][2]int64{{0, 400}, {410, 810}}, 810, true},
		{"twice for 400 ms, a second apart", [][2]int64{{0, 400}, {1400, 1800}}, 1800, false},
		{"600 ms after a long block", [][2]int64{{0, 9000}}, 9600, true},
		{"800 ms after a long block", [][2]int64{{0, 9000}}, 9800, false},
	} {
		conn := new(Conn)
		for _, b := range c.blocked {
			conn.Blocked.Store(true)
			conn.Unblock(b[0]*ms, b[1]*ms)
		}
		if got := conn.Saturated(c.now * ms); got != c.want {
			t.Errorf("%s: saturated is %t", c.name, got)
		}
	}
}

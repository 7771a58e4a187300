package buffers

import "testing"

func TestWindowPoolLendsNothingWhileMemoryIsShort(t *testing.T) {
	const limit = 1 << 30
	SetLimit(limit)
	defer SetLimit(0)
	defer SetRest(0)
	var w Window
	defer w.Close()
	var now int64
	for _, short := range []bool{true, false, true} {
		if SetRest(0); short {
			SetRest(limit * 7 / 8)
		}
		now = drive(now, testRTT, 4<<20, 4, WindowBounds{Min: testMin}, &w)
		used, _ := WindowPool(now)
		if size := w.Size(now, testMin); (size == testMin) != short || (used == 0) != short {
			t.Errorf("short of memory: %t; the window has %d bytes, %d of them from the pool", short, size, used)
		}
	}
}

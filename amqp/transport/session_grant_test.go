package transport

import (
	"testing"
	"time"

	"sluice/buffers"
)

func TestRevokedWindow(t *testing.T) {
	const frame, base, rtt = 64 << 10, 16, int64(100 * time.Millisecond)
	c := &Conn{Now: rtt, cfg: Config{SessionBytes: base * frame, MaxFrameSize: frame}}
	s := &Session{conn: c}
	s.init(c, 0)
	defer s.tuned.Close()
	s.tuned.Pass(c.Now, rtt, base*frame, buffers.WindowBounds{Min: base * frame})
	s.largest = frame
	grown := int64(s.flowFrame().IncomingWindow)
	if grown <= base {
		t.Fatalf("the window has not grown: %d frames", grown)
	}
	for i, want := range []struct{ window, charged int64 }{
		{grown, grown - base}, {base, grown - base}, {base, grown - base}, {base, 0},
	} {
		c.Now += int64(time.Minute)
		window := int64(s.flowFrame().IncomingWindow)
		if used, _ := buffers.WindowPool(c.Now); window != want.window || used != want.charged*frame {
			t.Errorf("after %d pings: window %d, charged %d; want %+v", i, window, used/frame, want)
		}
		s.reviewGrant()
	}
	for s.useRevoked() {
	}
	if s.unused() != grown {
		t.Errorf("%d frames are accepted, want the %d that were granted", s.unused(), grown)
	}
}

package transport

import (
	"testing"
	"time"

	"sluice/buffers"
)

func TestFullWindowWaitsForMemory(t *testing.T) {
	for name, x := range map[string]struct {
		links          int
		waiting        uint32
		held, overflow int64
		waits          bool
	}{
		"over its share":    {2, 8, 20 << 20, 0, true},
		"within its share":  {2, 8, 1 << 20, 0, false},
		"window has room":   {2, 7, 20 << 20, 0, false},
		"has no overflow":   {1, 8, 20 << 20, 0, false},
		"overflow at limit": {2, 8, 20 << 20, maxOverflow, false},
	} {
		var pool buffers.Pool
		pool.SetLimit(40 << 20)
		s := &Session{conn: &Conn{overflow: x.overflow}}
		s.holder, s.incomingLinks, s.window, s.waiting = pool.NewHolder(buffers.Client, func() {}), x.links, 8, x.waiting
		s.holder.Charge(x.held)
		s.conn.byLocal, s.conn.spillDue = []*Session{s}, true
		if s.conn.Tick(time.Time{}); s.holder.Waits() != x.waits {
			t.Errorf("%s: waits is %v", name, !x.waits)
		}
		s.holder.Charge(-x.held)
		s.holder.Close()
	}
}

func TestOverflowOfAllSessionsIsBounded(t *testing.T) {
	c := new(Conn)
	for _, want := range []int64{300 << 20, 212 << 20, 0} {
		s := &Session{conn: c}
		s.incomingLinks, s.window, s.waiting, s.backlog = 2, 8, 4800, 300<<20
		if s.moveToOverflow(); s.overflow != want {
			t.Errorf("%d MiB, want %d", s.overflow>>20, want>>20)
		}
	}
}

func TestStreamWindowFollowsTheDistance(t *testing.T) {
	const frame, whole = 64 << 10, 64
	for _, x := range []struct {
		rtt            time.Duration
		probing, later int64
	}{{0, whole, whole}, {100 * time.Microsecond, 16, 16}, {time.Millisecond, 16, 32}, {20 * time.Millisecond, 16, whole}, {50 * time.Millisecond, whole, whole}} {
		c := &Conn{cfg: Config{TuneWindows: true}}
		if x.rtt != 0 {
			c.SampleRTT(int64(x.rtt))
		}
		s := &Session{conn: c}
		s.incomingLinks, s.frame, s.streaming.active = 1, frame, true
		probing := s.streamRoom(whole)
		s.streaming.bytes = 250 * 512 << 10 // 512 KiB per millisecond
		if c.Now += probeTime; probing != x.probing || s.streamRoom(whole) != x.later {
			t.Errorf("%+v: %d frames, and later %d", x, probing, s.streamRoom(whole))
		}
	}
}

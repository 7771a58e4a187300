package links

import (
	"testing"

	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

func FuzzDecodeLimits(f *testing.F) {
	var flow frames.Flow
	memoryLimits{queue: 1 << 20, address: minLimit}.encode(&flow)
	value, _ := encoding.Lookup(flow.Properties, propMemory)
	f.Add(value.Rest())
	f.Fuzz(func(t *testing.T, b []byte) {
		d := encoding.NewDecoder(b)
		l := decodeLimits(&d)
		if min(l.queue, l.address) < 0 || max(l.queue, l.address) >= noLimitFrom {
			t.Fatalf("%+v", l)
		}
		var flow frames.Flow
		l.encode(&flow)
		if value, found := encoding.Lookup(flow.Properties, propMemory); !found || decodeLimits(&value) != l {
			t.Fatalf("%+v does not survive encoding", l)
		}
	})
}

// In a ring, each router passes on what the next one has set. That must end when its cause has.
func TestLimitsFadeInARing(t *testing.T) {
	l := memoryLimits{queue: minLimit, address: minLimit}
	for hops := 0; l != (memoryLimits{}); hops++ {
		var a allowance
		a.set(l, nil)
		next := a.upstreamLimits()
		if hops > 40 || !differsEnough(next.queue, l.queue) && !differsEnough(next.address, l.address) {
			t.Fatalf("after %d hops, %+v is passed on as %+v", hops, l, next)
		}
		l = next
	}
}

func TestOutletQueueLimit(t *testing.T) {
	for _, c := range []struct {
		name                string
		limit, queued, want int64
	}{
		{"no limit", 0, 0, 2 << 20},
		{"no limit, and a long queue", 0, 100 << 20, 64 << 10},
		{"a large limit, and a long queue", 150 << 20, 100 << 20, 64 << 10},
		{"a small limit", 4 << 20, 2 << 20, 512 << 10},
		{"a limit that is nearly used up", 4 << 20, 4<<20 - 1, 64 << 10},
		{"a limit that is used up", 4 << 20, 4 << 20, 1},
	} {
		var a allowance
		a.set(memoryLimits{queue: c.limit}, nil)
		a.queued.Store(c.queued)
		if got := a.outletQueueLimit(); got != c.want {
			t.Errorf("%s: %d bytes, want %d", c.name, got, c.want)
		}
	}
}

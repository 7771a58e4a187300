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

package scenarios

import (
	"runtime"
	"strings"
	"testing"

	"sluice/amqp"
	. "sluice/amqp/amqptest"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/router/forward"
)

// An envelope that comes in pieces is not looked at again for each piece: what
// that takes grows with the size of the envelope, not with its square.
func TestEnvelopeInPiecesCostsLinearWork(t *testing.T) {
	cost := func(n int) uint64 {
		rt := newRouter(forward.Balanced)
		in := open(t, rt, Receiving("in", 0, "q"), Flow(0, 0, 1))
		out := open(t, rt, Sending("out", 0, "q"))
		m, err := (&messaging.Message{
			MessageAnnotations: encoding.Map{{Key: amqp.Symbol("x-opt-mine"), Value: strings.Repeat("m", n)}},
			Body:               "body",
		}).Append(nil)
		if err != nil {
			t.Fatal(err)
		}
		var wire []byte
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		f := More(Transfer(0, 0))
		f.HasSettled = true
		for i := range m {
			f.More = i+1 < len(m)
			wire = append(frames.AppendTransferFrame(wire, 0, f, 1), m[i])
			f = Next(0)
			if i%100 == 99 || !f.More && i+1 == len(m) {
				out.write(wire)
				wire = wire[:0]
			}
		}
		in.move()
		runtime.ReadMemStats(&after)
		if in.sent < len(m) {
			t.Fatalf("%d bytes of %d were forwarded", in.sent, len(m))
		}
		return after.TotalAlloc - before.TotalAlloc
	}
	// Empty pools and other goroutines only ever add to a sample.
	least := func(n int) uint64 { return min(cost(n), cost(n), cost(n), cost(n), cost(n)) }
	small, large := least(16<<10), least(32<<10)
	if float64(large) > 3*float64(small) {
		t.Errorf("%d bytes were allocated for an envelope of 16 KiB in pieces, %d for one of 32 KiB", small, large)
	}
}

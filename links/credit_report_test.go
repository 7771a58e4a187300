package links

import (
	"math"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
)

func TestDecodeReport(t *testing.T) {
	priority, shared := amqp.Symbol(propPriority), encoding.MapEntry{Key: amqp.Symbol(propShared), Value: true}
	for _, c := range []struct {
		name       string
		properties any
		want       Report
	}{
		{"null", nil, Report{Until: 2}},
		{"not a map", "text", Report{Until: 2}},
		{"both", encoding.Map{{Key: priority, Value: uint32(7)}, shared}, Report{Until: 2, Priority: 7, Shared: true}},
		{"priority too high", encoding.Map{{Key: priority, Value: uint32(256)}}, Report{Until: 2, Priority: 9}},
		{"unknown key", encoding.Map{{Key: amqp.Symbol("x"), Value: []any{"y"}}, shared}, Report{Until: 2, Shared: true}},
		{"wrong type", encoding.Map{{Key: priority, Value: "high"}, shared}, Report{Until: 2}},
	} {
		b, err := encoding.AppendAny(nil, c.properties)
		if err != nil {
			t.Fatal(err)
		}
		if got := decodeReport(&frames.Flow{DeliveryCount: math.MaxUint32, Available: 3, Properties: b}).Report; got != c.want {
			t.Errorf("%s: got %+v, want %+v", c.name, got, c.want)
		}
	}
}

func TestReport_OvertakenByDeliveries(t *testing.T) {
	f := frames.Flow{DeliveryCount: 10}
	(&Report{Until: 7}).encode(&f)
	if !f.HasAvailable || f.Available != 0 {
		t.Errorf("available is %d (present: %t), want 0", f.Available, f.HasAvailable)
	}
}

// Any flow decodes to a report that is within range and survives a round trip.
func FuzzDecodeReport(f *testing.F) {
	var seed frames.Flow
	(&Report{Priority: 9, Shared: true, Stored: true, Repeats: true}).encode(&seed)
	for n := range len(seed.Properties) + 1 {
		f.Add(uint32(n), uint32(math.MaxUint32)>>n, seed.Properties[:n])
	}
	f.Fuzz(func(t *testing.T, count, available uint32, properties []byte) {
		flow := frames.Flow{DeliveryCount: amqp.SequenceNo(count), Available: available, Properties: properties}
		got := decodeReport(&flow).Report
		if n := got.Until.Sub(flow.DeliveryCount); n < 0 || uint32(n) > available || got.Priority > 9 {
			t.Fatalf("out of range: %+v", got)
		}
		got.encode(&flow)
		if again := decodeReport(&flow).Report; again != got {
			t.Fatalf("%+v became %+v", got, again)
		}
	})
}

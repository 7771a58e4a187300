package e2e

import (
	"bytes"
	"fmt"
	"testing"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
)

// A batch is scanned for the keys on which the router acts only once, on arrival. They count in any of its messages, also when an
// anonymous link divides the batch by topic and merges it again.
func TestRuns_ActiveKeyInAnyMessage(t *testing.T) {
	const count = 12
	for _, target := range []string{"t/a", ""} {
		for position := range count {
			t.Run(fmt.Sprintf("%q/%d", target, position), bubbles(func(t *testing.T) {
				r := bubble.New(t, topicOptions)
				in := r.Receiver("in", "t/#", 100)
				out := publishOn(r.Connect("out"), target)
				batchWith := func(key amqp.Symbol, value any) (batch []*messaging.Message) {
					for i := range count {
						annotations := encoding.Map{{Key: amqp.Symbol("x-opt-label"), Value: int64(i)}}
						if i == position {
							annotations = append(annotations, encoding.Map{{Key: key, Value: value}}...)
						}
						to := &messaging.Properties{To: fmt.Sprint("t/", i/2%3)}
						batch = append(batch, &messaging.Message{MessageAnnotations: annotations, Properties: to, Body: "b"})
					}
					return batch
				}
				out.send(false, batchWith("x-opt-sluice.address", "forged")...)
				out.send(false, batchWith("x-opt-delivery-delay", int64(5000))...)
				wait(1)
				got := in.All("transfer")
				if len(got) != 2*count-1 {
					t.Errorf("%d messages have arrived, want all but the delayed one", len(got))
				}
				for _, f := range got {
					if bytes.Contains(f.Payload, []byte("forged")) {
						t.Error("a forged topic has arrived")
					}
				}
			}))
		}
	}
}

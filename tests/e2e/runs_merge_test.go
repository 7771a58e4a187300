package e2e

import (
	"slices"
	"testing"
	"testing/synctest"

	peer "sluice/amqp/amqptest"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/tests/harness/bubble"
)

// Messages of one read that alternate between two addresses are forwarded as two batches, which saves a quarter of the work.
func TestRuns_AlternatingAddressesAreMerged(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := bubble.New(t, bubble.Options{})
		r.Receiver("a", "a", 10)
		r.Receiver("b", "b", 10)
		var transfers []any
		for id := range uint32(20) {
			m := &messaging.Message{Properties: &messaging.Properties{To: []string{"a", "b"}[id%2]}, Body: "m"}
			transfers = append(transfers, peer.With(peer.Transfer(0, id), encoded(t, m)))
		}
		r.Sender("out", "").Write(transfers...)
		var batches []int
		for i := range 2 {
			link := r.Outgoing(i)
			link.Conn().Do(func(*transport.Conn) {
				link.Session().Unsettled(func(n int, _ transport.Unsettled) { batches = append(batches, n) })
			})
		}
		if !slices.Equal(batches, []int{10, 10}) {
			t.Errorf("the batches have %v messages, want two of 10", batches)
		}
	})
}

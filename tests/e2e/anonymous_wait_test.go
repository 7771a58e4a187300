package e2e

import (
	"slices"
	"testing"
	"testing/synctest"
	"time"

	peer "sluice/amqp/amqptest"
	"sluice/tests/harness/bubble"
)

// An anonymous sender at an edge router waits at an internal address, whose name management does not show.
func TestAnonymousSenderWaitsAtReadableAddress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, tightOptions, "A")
		edge := m.AddEdge(tightOptions, "E")
		edge.Join(m.Router("A"))
		m.Router("A").Receiver("idle", "full", 0)
		m.Settle()
		s := newAnonymousSender(edge)
		for range 4 {
			s.Write(peer.With(peer.Transfer(0, s.sent), s.message("full")))
			s.sent++
		}
		time.Sleep(15 * time.Second)
		var keys []string
		state := edge.Inside()
		for _, id := range state.Links() {
			if l, _ := state.Link(id); l.WaitsForAddress != "" {
				keys = append(keys, l.WaitsForAddress)
			}
		}
		if !slices.Contains(keys, "L(anonymous messages)") {
			t.Errorf("links wait at %q", keys)
		}
	})
}

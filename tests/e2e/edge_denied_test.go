package e2e

import (
	"testing"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// restrictedEdge returns an interior router with the multicast address "all", and an edge router with these rights there.
func restrictedEdge(t *testing.T, source, target string) (interior, edge *bubble.Router) {
	o := bubble.Options{Addresses: []config.Address{{Prefix: "all", Distribution: config.Multicast}}}
	m := bubble.NewMesh(t, o, "B")
	edge = m.AddEdge(o, "E")
	o.Vhosts = everybody(func(g *config.Group) { g.Sources, g.Targets = []string{source, "_*"}, []string{target, "_*"} })
	edge.Join(m.Add(o, "A"))
	m.Join("A", "B", 1)
	m.Settle()
	return m.Router("B"), edge
}

// sendAtOnce attaches a sender, which must get credit without delay, and sends one message.
func sendAtOnce(r *bubble.Router, to string) *Peer {
	out := r.Connect("out")
	out.Attach(Sending("out", 0, to))
	out.Want("there is a receiver", "flow handle=0")
	out.Write(With(Settled(0, 0), Text("first")))
	return out
}

// A policy that forbids one direction of an address does not delay the other.
func TestEdgePolicy_OneDirection(t *testing.T) {
	t.Run("may only send", bubbles(func(t *testing.T) {
		interior, edge := restrictedEdge(t, "other", "all")
		far, near := interior.Receiver("far", "all", 10), edge.Receiver("near", "all", 10)
		time.Sleep(70 * time.Second) // until the backoff is longest
		sendAtOnce(edge, "all")
		near.Until("the local receiver", "transfer")
		far.Until("the remote one", "transfer")
	}))
	t.Run("may only receive", bubbles(func(t *testing.T) {
		interior, edge := restrictedEdge(t, "all", "other")
		edge.Connect("denied").Attach(Sending("denied", 0, "all"))
		time.Sleep(70 * time.Second)
		in := edge.Receiver("in", "all", 10)
		time.Sleep(2 * time.Second)
		sendAtOnce(interior, "all")
		in.Until("the edge router's receiver", "transfer")
	}))
}

// An address that the interior router denies works at once among the edge router's clients.
func TestEdgePolicy_LocalAddress(t *testing.T) {
	for _, to := range []string{"q", "all"} {
		t.Run(to, bubbles(func(t *testing.T) {
			_, edge := restrictedEdge(t, "other", "other")
			in := edge.Receiver("in", to, 100)
			for range 12 { // both during backoffs and after them
				out := sendAtOnce(edge, to)
				in.Until("the message stays here", "transfer")
				out.Drop()
				time.Sleep(700 * time.Millisecond)
			}
		}))
	}
}

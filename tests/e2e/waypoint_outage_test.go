package e2e

import (
	"testing"
	"testing/synctest"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
	"sluice/tests/harness/bubble"
)

// senderInOutage returns a sender to "q" that has kept its credit after the broker has gone.
func senderInOutage(first, last *bubble.Router) (*relayClient, *storingBroker) {
	b := newStoringBroker(last, false)
	p := &relayClient{Peer: first.Sender("client", "q"), outcomes: map[uint32]string{}}
	b.down.Store(true)
	b.conns[0].Abort()
	wait(1)
	return p, b
}

func TestWaypoint_AttachedSenderWaitsForBroker(t *testing.T) {
	overAllQueues(t, func(t *testing.T, first, last *bubble.Router) {
		p, b := senderInOutage(first, last)
		p.send("q", "0")
		p.sendPersistent("q", "1")
		p.Write(p.frame(true, "q", "2"))
		wait(30) // longer than a JMS client stays connected
		p.wantOutcome(0, 1, "")
		b.down.Store(false)
		wait(10)
		b.wantStored(t, "q", "0", "1", "2")
		p.wantOutcome(0, 1, "accepted")
	})
}

func TestWaypoint_WithoutReceiverReleaseFailsFast(t *testing.T) {
	sections := loadConfig(t, "address {\nprefix: q\nwaypoint: yes\nwithoutReceiver: release\n}\nlistener {\nhost: localhost\n}\n").Addresses
	overAutoLinkPaths(t, sections, func(_ *testing.T, first, last *bubble.Router) {
		p, _ := senderInOutage(first, last)
		p.send("q", "0")
		p.wantOutcome(0, 0, "released")
	})
}

func TestWaypoint_SenderAttachesBeforeItsRouterJoins(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		m := bubble.NewMesh(t, bubble.Options{}, "A")
		p := &relayClient{Peer: m.Router("A").Connect("client")}
		p.Attach(amqptest.Sending("out", 0, "q"))
		last := m.Add(bubble.Options{AutoLinks: []config.AutoLink{{Address: "q", Connection: "b"}}}, "B")
		m.Join("A", "B", 1)
		_, b := senderInOutage(m.Router("A"), last)
		p.send("q", "0")
		b.down.Store(false)
		wait(10)
		b.wantStored(t, "q", "0")
	})
}

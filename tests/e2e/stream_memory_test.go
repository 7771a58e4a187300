package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	. "sluice/amqp/amqptest"
	"sluice/router/control/measure"
	"sluice/tests/harness/bubble"
	"sluice/tests/harness/slow"
	rawclient "sluice/tests/raw"
)

// manyStreams has the first router send messages to each of so many multicast addresses at once. They are received on one session.
func (n *filterNet) manyStreams(s *rawclient.Session, addresses, count, size int, credit uint32) (receivers []*wholeCounter) {
	for i := range addresses {
		receivers = append(receivers, countWhole(s, fmt.Sprint("all/", i), credit))
	}
	wait(5)
	message := keyed(0, size)
	for i := range addresses {
		out := n.session(n.first).MustSender(fmt.Sprint("all/", i), rawclient.SenderOptions{})
		go func() {
			for sent := 0; sent < count && out.Send(message, false) == nil; sent++ {
			}
		}()
	}
	return receivers
}

// peakUse returns the most that the pool of r has in use within so many seconds, as a part of its limit.
func peakUse(r *bubble.Router, seconds int) (peak float64) {
	for range seconds * 20 {
		time.Sleep(50 * time.Millisecond)
		peak = max(peak, 1-float64(r.Memory().Free())/float64(r.Memory().Limit()))
	}
	return peak
}

// Each address may have one stream under way, and all of them together need several times the memory.
func TestMemoryLimit_HoldsForManyStreams(t *testing.T) {
	slow.Bulk(t)
	const addresses, size, limit, most = 220, 400_000, 24 << 20, 1.3
	for _, c := range []struct {
		shape string
		rtt   time.Duration
	}{{"AB", 0}, {"ABC", 100 * time.Millisecond}, {"aB", 100 * time.Millisecond}, {"Ab", 0}} {
		t.Run(c.shape+"/stalled", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := limitedNet(t, c.shape, limit, c.rtt)
				hung, other := n.namedSession(n.last, "hung"), countWhole(n.session(n.last), "q", 10)
				n.manyStreams(hung, addresses, 1, size, 0)
				if peak := peakUse(n.last, 30); peak > most {
					t.Errorf("%.2f times the limit was in use", peak)
				}
				if p := n.last.Inside().Problems(); len(p) != 1 || p[0].Kind != measure.ClosedForMemory || !strings.Contains(p[0].Text, `1 connection of "hung"`) {
					t.Fatalf("the problems are %+v", p)
				}
				n.publish(n.sender("q"), 2, size, false)
				wait(5)
				wantWhole(t, 2, other)
			})
		})
		t.Run(c.shape+"/flowing", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := limitedNet(t, c.shape, limit, c.rtt)
				receivers := n.manyStreams(n.session(n.last), addresses, 2, size, 10)
				if peak := peakUse(n.last, 20); peak > most {
					t.Errorf("%.2f times the limit was in use", peak)
				}
				wait(20) // the long link needs 15 s for the bytes
				wantWhole(t, 2, receivers...)
			})
		})
	}
}

// Each routed link has a session between routers, whose window costs nothing while the link is idle.
func TestMemoryLimit_IdleRoutedLinksHoldNothingUp(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := limitedNet(t, "AB", 40<<20, 0)
		addRoutes(t, n.last, orders...)
		broker := n.last.Broker("broker")
		n.Soon()
		for i := range 150 {
			p := n.first.Connect(fmt.Sprint("client", i))
			if i%2 == 0 {
				p.Write(Receiving("link", 0, "orders"))
			} else {
				p.Write(Sending("link", 0, "orders"))
			}
			attachAt(broker)
			p.Want("", "attach")
		}
		receivers := n.manyStreams(n.session(n.last), 10, 1, 400_000, 10)
		time.Sleep(500 * time.Millisecond)
		wantWhole(t, 1, receivers...)
		if wait(3); shortageAt(n.last) != "" {
			t.Error(shortageAt(n.last))
		}
	})
}

// A receiver that takes a message now and then has more waiting than fits. It gets all of them, and stays.
func TestMemoryLimit_SlowReceiverOfManyStreamsStays(t *testing.T) {
	slow.UnderRace(t)
	synctest.Test(t, func(t *testing.T) {
		n := limitedNet(t, "AB", 24<<20, 0)
		receivers := n.manyStreams(n.session(n.last), 100, 1, 400_000, 0)
		for _, in := range receivers {
			time.Sleep(150 * time.Millisecond)
			in.AddCredit(1)
		}
		wait(10)
		wantWhole(t, 1, receivers...)
	})
}

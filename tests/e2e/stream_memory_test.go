package e2e

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"sluice/tests/harness/bubble"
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
	const addresses, size, limit, most = 150, 400_000, 24 << 20, 1.3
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
				if _, err := hung.Receiver("again", rawclient.ReceiverOptions{}); err == nil || !strings.Contains(err.Error(), "no memory left") {
					t.Errorf("the stalled receiver is told: %v", err)
				}
				n.publish(n.sender("q"), 2, size, false)
				wait(5)
				wantWhole(t, 2, other)
			})
		})
		t.Run(c.shape+"/flowing", func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := limitedNet(t, c.shape, limit, c.rtt)
				receivers := n.manyStreams(n.session(n.last), addresses, 1, size, 10)
				if peak := peakUse(n.last, 20); peak > most {
					t.Errorf("%.2f times the limit was in use", peak)
				}
				wantWhole(t, 1, receivers...)
			})
		})
	}
}

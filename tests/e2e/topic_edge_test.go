package e2e

import (
	"testing"
	"testing/synctest"

	rawclient "sluice/tests/raw"
)

// A new shared subscription gets its edge router's own messages at once, whatever the uplink was filtering.
func TestTopic_NewSharedSubscriptionAtEdge(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newFanOutNet(t, "edges")
		remote := logNumbers(n.session(n.last), "t/a", withSelector("k = 1"))
		out := n.sender("t/a")
		wait(1)
		shared := logNumbers(n.session(n.first), "$share/s/t/a", rawclient.ReceiverOptions{Credit: 100})
		synctest.Wait()
		n.publish(out, 3, 100, false)
		wait(1)
		shared.want(t, "the subscription", 0, 1, 2)
		remote.want(t, "the selector", 1)
		n.Idle()
	})
}

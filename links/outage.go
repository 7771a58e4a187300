package links

import (
	"bytes"
	"cmp"

	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// Some senders cannot act on a release, so their messages for a broker outlast its outage. One that no receiver has had goes back
// to the Watch of its link. One that the broker may have is not sent again, and the Watch can withhold its outcome.

// maxReturns is how often such a message comes back. Qpid Dispatch does not say whether it or the broker has released one.
const maxReturns = 24

// AwaitBroker marks d as such a message, before it is forwarded. The Watch of its link must have Returned and Withholds.
func (d *Delivery) AwaitBroker() { d.returnsLeft = maxReturns }

// AwaitsBroker reports whether d is marked, and may still come back.
func (d *Delivery) AwaitsBroker() bool { return d.returnsLeft > 0 }

// HandBack takes the reference to a delivery that has no destination, if that can wait for one.
func (d *Delivery) HandBack(by *transport.Conn) bool {
	if !d.AwaitsBroker() || d.failures > 0 || d.branched || !d.Complete() || d.Aborted() {
		return false
	}
	if d.Left() < d.Len() { // the others of the run stay with those who have them
		for d.Left() > 0 {
			d.Next(by).postBack(by)
		}
		d.Release()
		return true
	}
	d.postBack(by)
	return true
}

func (d *Delivery) postBack(by *transport.Conn) {
	d.returnsLeft--
	c := d.from.Conn()
	c.Post(transport.Post{To: (*handedBack)(d)})
	kick(by, c)
}

// handedBack is a Delivery on its way to the connection of its sender.
type handedBack Delivery

// HandlePost implements transport.PostHandler.
func (h *handedBack) HandlePost(*transport.Post) {
	d := (*Delivery)(h)
	d.HopReturned = false
	d.from.watch.Returned(d)
}

// withholds reports whether the sender is not to hear of an outcome.
func (d *Delivery) withholds(p *transport.Disposition) bool {
	outcome := &p.State
	failed := outcome.Kind == messaging.StateModified && bytes.Equal(outcome.Raw, deliveryFailed.Raw)
	return (failed || outcome.Kind == messaging.StateReleased) && d.AwaitsBroker() && d.from.watch.Withholds(d, p)
}

// CompareArrival orders deliveries of one connection. Those of one session are in the order in which they were sent.
func CompareArrival(d, e *Delivery) int {
	if d.Arrived != e.Arrived {
		return cmp.Compare(d.Arrived, e.Arrived)
	}
	return cmp.Compare(int32(d.id-e.id), 0)
}

package admission

import (
	"sluice/amqp/frames"
	"sluice/links"
	"sluice/router/forward"
)

const (
	// mixedCredit is the least credit of a link that carries the messages of many
	// addresses. The number of messages in flight from a router is already bounded by the
	// credit of their senders, at the routers where the messages entered the network.
	mixedCredit = 1000

	// wholeBytes is up to which size a message on such a link is complete before it
	// is forwarded: a link that carries many must not wait for one.
	wholeBytes = 256 << 10
)

// NewMixed returns a link on which another router sends the messages of many
// addresses, which they name themselves. Whole says that it is not for one message
// that is not complete. Guard, if not nil, looks at the messages first.
func NewMixed(a *frames.Attach, b links.Budgets, p *links.Peer, f forward.Anonymous, guard func(links.Forwarder) links.Forwarder, info links.Info, whole bool) *links.Receiver {
	b.Capacity = max(b.Capacity, mixedCredit)
	f.Stream = !whole
	if whole {
		b.UnboundBytes = 2 * wholeBytes
	}
	var to links.Forwarder = &f
	if guard != nil {
		to = guard(to)
	}
	return links.NewReceiver(a, b, p, to, info)
}

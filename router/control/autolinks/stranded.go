package autolinks

import (
	"slices"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
)

// If a message arrives at Artemis while it drains a link, it can assign the message to that link and still give up the credit.
// Nothing tells the router, and no other consumer gets the message until the link has new credit or ends. A direct consumer's
// link ends with it. So an auto-link that has had no credit since a drain is replaced once its address has no receiver.

// strandedTimeout is how long a link waits for new credit first, and how often it is looked at after that.
const strandedTimeout = 2 * time.Second

// mayStrand reports whether a link is one from a queue of Artemis. The end of any other would delete its subscription.
func mayStrand(c *transport.Conn, attach *frames.Attach) bool {
	return links.IsArtemis(c) && slices.Contains(attach.Source.Capabilities, capQueue)
}

// drained is links.Watch.Drained.
func (l *carrier) drained() { l.stranded.Set(l.in.Conn(), strandedTimeout, l.freeStranded) }

func (l *carrier) freeStranded() {
	switch {
	case l.in.Credit() > 0: // which brings such a message
	case l.to.Takes(), l.in.Unsettled() > 0:
		l.drained()
	default:
		l.changing = true
		l.ep.Detach(!l.durable, nil)
	}
}

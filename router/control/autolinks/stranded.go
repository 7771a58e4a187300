package autolinks

import (
	"slices"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
)

// If a message arrives at Artemis while it drains a link, it can assign the message to that link and still give up the
// credit. The router is not notified, and no other consumer gets the message until the link has new credit or ends. The link
// of a directly connected consumer ends with that consumer, but an auto-link stays. So an auto-link that has had no credit
// since a drain is replaced once its address has no receiver.

// strandedTimeout is how long a drained link waits for new credit before the first check, and the interval of later checks.
const strandedTimeout = 2 * time.Second

// mayStrand reports whether a link receives from a queue of Artemis. Other links are not replaced, because ending them would
// delete their subscriptions.
func mayStrand(c *transport.Conn, attach *frames.Attach) bool {
	return links.IsArtemis(c) && slices.Contains(attach.Source.Capabilities, capQueue)
}

// drained is the callback for links.Watch.Drained. It schedules the check for stranded messages.
func (l *carrier) drained() { l.stranded.Set(l.in.Conn(), strandedTimeout, l.freeStranded) }

func (l *carrier) freeStranded() {
	switch {
	case l.in.Credit() > 0: // new credit makes Artemis deliver a stranded message
	case l.to.Takes(), l.in.Unsettled() > 0:
		l.drained()
	default:
		l.changing = true
		l.ep.Detach(!l.durable, nil)
	}
}

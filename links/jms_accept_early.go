package links

import "sluice/amqp/messaging"

// A JMS subscriber settles a message only when its application takes it, and a persistent publisher waits for the
// outcome. So the sender hears accepted as soon as the message has been sent, as on a link that sends settled. The
// transfer stays unsettled, so that the subscription can count what the subscriber leaves behind. The same goes for
// the consumer of a temporary destination.

// maxAcceptedEarly bounds the messages that a subscriber has not settled, whatever credit it gives. The senders of
// further ones wait for its outcome, and their own limits apply.
const maxAcceptedEarly = 1 << 13

// AcceptWhenSent has senders not wait for the receiver's outcomes. It is called before the link is attached.
func (s *Sender) AcceptWhenSent() { s.acceptsSent = true }

// acceptEarly is for a single message that has been sent unsettled.
func (c *Copy) acceptEarly() {
	s := c.to
	switch {
	case c.told != 0, c.d.presettled != 0:
	case !c.awaitsOutcome(): // after a rollback
		c.accepted = true
	case s.awaitedOutcomes() <= maxAcceptedEarly:
		c.resolveInPlace(&messaging.Accepted)
		c.accepted = true
	}
}

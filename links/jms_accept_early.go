package links

import "sluice/amqp/messaging"

// A JMS subscriber settles a message only when its application takes it, while a publisher of persistent messages waits for
// each outcome. So that the publisher does not wait for the subscriber's application, the router sends it accepted as soon
// as the message has been sent, as it does for a link that sends settled. It does so only for a subscriber that is neither
// durable nor shared, and for at most maxAcceptedEarly unsettled messages. The outgoing transfer stays unsettled, so that
// the subscription can count the messages that the subscriber leaves unprocessed. The same applies to the consumer of a
// temporary destination. A message that an auto-link has fetched is never accepted early, because the broker would delete
// the messages that the subscriber has prefetched and leaves unprocessed.

// maxAcceptedEarly bounds the unsettled messages of a subscriber that are accepted early, however much credit it gives. The
// senders of further messages wait for the subscriber's outcome, so their own limits slow them down.
const maxAcceptedEarly = 1 << 13

// AcceptWhenSent makes the outgoing link accept each message as soon as it has been sent, so that senders do not wait for
// the receiver's outcomes. It is called before the link is attached.
func (s *Sender) AcceptWhenSent() { s.acceptsSent = true }

// acceptEarly sends accepted to the sender of c, a single message that has just been sent unsettled, if the sender waits
// for an outcome and maxAcceptedEarly allows it. It is called under the lock of the outgoing link's connection.
func (c *Copy) acceptEarly() {
	s := c.to
	switch {
	case c.toldOutcome != 0, c.d.presettled != 0, c.d.Fetched():
	case !c.awaitsOutcome(): // the message is being sent again after a failure or a rollback
		c.acceptedEarly = true
	case s.awaitedOutcomes() <= maxAcceptedEarly:
		c.resolveForReceiver(&messaging.Accepted)
		c.acceptedEarly = true
	}
}

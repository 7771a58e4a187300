package guarantees

import (
	"sluice/amqp"
	"sluice/amqp/messaging"
)

// bulletin has no section. JMS subscribers make it an implicit topic, whose plain receivers compete.
const bulletin = "bulletin"

var implicitKind = &kind{name: "implicit-topic", targets: []string{bulletin}, settler: byMatching, sources: []source{
	{address: bulletin, jms: true, selectors: true},
	{address: "$share/a/" + bulletin, jms: true, competing: true, redelivers: true, selectors: true},
	{address: bulletin, competing: true},
}}

func asJMSSubscriber(s *messaging.Source) { s.Capabilities = []amqp.Symbol{"topic"} }

// publishedLate reports whether a subscriber may have got a message only because that was handed to another worker:
// it was sent before the subscription, to a plain receiver, and came back to its edge router.
func (m *mixed) publishedLate(c *consumer, msg *message) bool {
	plain := func(o *consumer) bool { return !o.subscription.source.jms && o.leftAt.After(msg.sentAt) }
	return c.subscription.source.jms && isEdge(msg.sender.conn.router.ID) && !m.knownAt(c, msg.sentAt) && m.everHad(implicitKind, plain)
}

// beforeDelegation reports whether a message may have met the route change of a new shared subscription: its edge
// router serves it until the interior router knows of it.
func (m *mixed) beforeDelegation(c *consumer, msg *message) bool {
	s, at := c.subscription, c.conn.router
	return s.source.jms && s.source.shared() && isEdge(at.ID) && msg.sender.conn.router == at && !m.knownAt(s.members[0], msg.sentAt)
}

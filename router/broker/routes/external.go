package routes

import (
	"slices"
	"strings"

	"sluice/amqp/frames"
	"sluice/amqp/transport"
)

// external returns a link's address as the next hop, on conn, knows it.
func (d destination) external(conn *transport.Conn, a *frames.Attach, dir Direction, text string) string {
	if d.route == nil || d.queue != nil {
		return text
	}
	text = d.route.external(text)
	// ActiveMQ Classic ignores the capability and announces a prefix for topics, which a JMS client would add itself on a
	// direct connection. An address such as queue://q already has a prefix.
	if isTopic(a, dir) && !strings.Contains(text, "://") {
		return conn.Property("topic-prefix") + text
	}
	return text
}

// isTopic reports whether a link names its node as a JMS topic.
func isTopic(a *frames.Attach, d Direction) bool {
	if d == In {
		return a.Target.Target != nil && slices.Contains(a.Target.Target.Capabilities, "topic")
	}
	return a.Source != nil && slices.Contains(a.Source.Capabilities, "topic")
}

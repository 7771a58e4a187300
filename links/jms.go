package links

import (
	"bytes"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
)

// This file recognizes the conventions of the AMQP JMS mapping by which a client states the kind of a destination: terminus
// capabilities, and an annotation in each message. It keeps no state.

// IsQpidJMS reports whether the peer is the Qpid JMS client, some of whose behaviour goes beyond the AMQP JMS mapping.
func IsQpidJMS(c *transport.Conn) bool { return c.Quirks().QpidJMS }

// The terminus capabilities of the AMQP JMS mapping. A client creates a temporary destination with a dynamic target, and
// only that client's connection may receive from it.
const (
	capQueue          = "queue"
	capTemporaryQueue = "temporary-queue"
	// CapTopic is the capability of a topic.
	CapTopic = "topic"
	// CapTemporaryTopic is the capability of a temporary topic.
	CapTemporaryTopic = "temporary-topic"
)

func isQueue(c amqp.Symbol) bool { return c == capQueue || c == capTemporaryQueue }

// IsTemporary reports whether a capability is that of a temporary destination.
func IsTemporary(c amqp.Symbol) bool { return c == capTemporaryQueue || c == CapTemporaryTopic }

// keyJMSDestination is the message annotation in which JMS clients say what kind of destination "to" is.
const keyJMSDestination = "x-opt-jms-dest"

// jmsDestinations maps the values of keyJMSDestination to terminus capabilities.
var jmsDestinations = [...]string{capQueue, CapTopic, capTemporaryQueue, CapTemporaryTopic}

// JMSDestination returns the capability that a JMS client would put in the target of a link for this message. It is empty
// if the message has no valid x-opt-jms-dest annotation. If d is a run (a batch of messages) whose messages disagree, the
// capability is empty and mixed is true. It is called before d is forwarded.
func (d *Delivery) JMSDestination() (capability string, mixed bool) {
	section := d.notes.section
	if d.format != 0 {
		return "", false
	}
	if d.n == 1 {
		return jmsDestinationIn(d.beginning(section.to), d.notes.all), false
	}
	messages := d.Content.Messages(0, int(d.n))
	if !d.annotationsVary {
		messages = messages[:1]
	}
	for i, m := range messages {
		entries, _ := annotationsAt(m.Bytes(), section.from)
		if !d.annotationsVary {
			entries = d.notes.all
		}
		next := jmsDestinationIn(m.Bytes(), entries)
		if i > 0 && next != capability {
			return "", true
		}
		capability = next
	}
	return capability, false
}

// JMSDestinationIn is like Delivery.JMSDestination, for an encoded message-annotations section, which may be empty.
func JMSDestinationIn(section []byte) string {
	m, ok := annotationsAt(section, 0)
	if !ok {
		return ""
	}
	return jmsDestinationIn(section, m)
}

// jmsDestinationIn returns the capability for the value of keyJMSDestination in m, the annotation map of the message b. The
// result is empty if the annotation is missing or invalid.
func jmsDestinationIn(b []byte, m annotationMap) string {
	at := m.entries.from
	end := m.entries.to
	if m.items == 0 || !bytes.Contains(b[at:end], []byte(keyJMSDestination)) {
		return ""
	}
	for range m.items / 2 {
		value := encoding.ValueEnd(b, at, end)
		next := encoding.ValueEnd(b, value, end)
		if next < 0 {
			break
		}
		if isSymbol(b[at:value], keyJMSDestination) {
			dec := encoding.NewDecoder(b[value:next])
			v, _ := dec.Any()
			if n, ok := encoding.Integer(v); ok && n >= 0 && n < int64(len(jmsDestinations)) {
				return jmsDestinations[n]
			}
			break
		}
		at = next
	}
	return ""
}

// isSymbol reports whether b is an AMQP encoding of the symbol name.
func isSymbol(b []byte, name string) bool {
	const sym8, sym32 = 0xa3, 0xb3
	switch header := len(b) - len(name); header {
	case 2:
		return b[0] == sym8 && string(b[header:]) == name
	case 5:
		return b[0] == sym32 && string(b[header:]) == name
	}
	return false
}

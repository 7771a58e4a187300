package links

import (
	"bytes"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/transport"
)

// IsQpidJMS reports whether the peer is that library, for what it does beyond the AMQP JMS mapping.
func IsQpidJMS(c *transport.Conn) bool { return c.Quirks().QpidJMS }

// The terminus capabilities of the AMQP JMS mapping. A client makes a temporary destination with a dynamic target, and only
// its connection may receive from that.
const (
	capQueue          = "queue"
	capTemporaryQueue = "temporary-queue"
	// CapTopic is that of a topic.
	CapTopic = "topic"
	// CapTemporaryTopic is that of a temporary one.
	CapTemporaryTopic = "temporary-topic"
)

func isQueue(c amqp.Symbol) bool { return c == capQueue || c == capTemporaryQueue }

// IsTemporary reports whether a capability is that of a temporary destination.
func IsTemporary(c amqp.Symbol) bool { return c == capTemporaryQueue || c == CapTemporaryTopic }

// keyJMSDestination is the message annotation in which JMS clients say what kind of destination "to" is.
const keyJMSDestination = "x-opt-jms-dest"

// jmsDestinations are the terminus capabilities for the values of that annotation.
var jmsDestinations = [...]string{capQueue, CapTopic, capTemporaryQueue, CapTemporaryTopic}

// JMSDestination returns the capability that a JMS client would give the target of a link for the message; empty if the
// message does not say. Mixed reports that the messages of a run disagree. It is called before d is forwarded.
func (d *Delivery) JMSDestination() (capability string, mixed bool) {
	section := d.notes.section
	if d.format != 0 {
		return "", false
	}
	if d.n == 1 {
		return jmsDestinationIn(d.beginning(section.to), d.notes.all), false
	}
	messages := d.Content.Messages(0, int(d.n))
	if !d.varies {
		messages = messages[:1]
	}
	for i, m := range messages {
		entries, _ := annotationsAt(m.Bytes(), section.from)
		if !d.varies {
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

// JMSDestinationIn is JMSDestination for a section of message annotations, which may be empty.
func JMSDestinationIn(section []byte) string {
	m, ok := annotationsAt(section, 0)
	if !ok {
		return ""
	}
	return jmsDestinationIn(section, m)
}

// jmsDestinationIn looks for the annotation among the entries m of the message b.
func jmsDestinationIn(b []byte, m annotationMap) string {
	at, end := m.entries.from, m.entries.to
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

// isSymbol reports whether b is the encoding of this symbol.
func isSymbol(b []byte, name string) bool {
	const sym8, sym32 = 0xa3, 0xb3
	return len(b) == 2+len(name) && b[0] == sym8 && string(b[2:]) == name ||
		len(b) == 5+len(name) && b[0] == sym32 && string(b[5:]) == name
}

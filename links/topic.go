package links

import (
	"bytes"
	"slices"

	"sluice/amqp/encoding"
	"sluice/buffers"
)

// topicAnnotation tells the receiver of a subscription where a message was sent. To routers on the way
// it is one of the sender's own annotations.
const (
	topicAnnotation = "x-opt-sluice.address"
	keyTopic        = "\xa3\x14" + topicAnnotation
)

// FromInterior reports whether an interior router has had the message at its present address.
func (d *Delivery) FromInterior() bool {
	p := d.from.peer
	return p.Router && p.Believe == BelieveAll && !d.reentered
}

// Unmeter ends what ties the message to the credit of its address: it will not be returned. It is
// called under the lock of the sender's connection, before the message is forwarded.
func (d *Delivery) Unmeter() {
	if d.notes.kept && !d.whole {
		d.tellStarted(d.from.Conn())
	}
	d.notes.unmetered = d.notes.unmetered || d.Metered && d.from.peer.MeshCredit
	d.Metered, d.notes.kept = false, false
}

// ClaimsTopic reports whether the sender may have set the topic annotation in one of the messages.
func (d *Delivery) ClaimsTopic() bool {
	const dot = len("x-opt-sluice")
	n := &d.notes
	if !d.varies {
		return n.items > 0 && containsKey(n.section.of(d.beginning(n.section.to)), topicAnnotation, dot)
	}
	return slices.ContainsFunc(d.rest(), func(s buffers.Slice) bool {
		m, _ := annotationsAt(s.Bytes(), n.section.from)
		return containsKey(m.entries.of(s.Bytes()), topicAnnotation, dot)
	})
}

// Topic returns the topic annotation of the next message that is to be forwarded; "" if it has none.
func (d *Delivery) Topic() string {
	n := d.notes
	if d.varies {
		n.relocate(d.rest()[0].Bytes())
	}
	entries := n.mixed
	if entries == nil && n.items > 0 {
		entries = n.user.of(d.beginning(n.section.to))
	}
	for len(entries) > 0 {
		value := encoding.ValueEnd(entries, 0, len(entries))
		next := encoding.ValueEnd(entries, value, len(entries))
		if next < 0 {
			break
		}
		if string(entries[:value]) == keyTopic {
			text := encoding.NewDecoder(entries[value:next])
			topic, _ := text.String()
			return string(topic)
		}
		entries = entries[next:]
	}
	return ""
}

// DropTopicClaim removes the topic annotation from a single message.
func (d *Delivery) DropTopicClaim() { d.dropAnnotations(topicAnnotation) }

// dropAnnotations copies the sender's message-annotations of a single message to notes.mixed, without those that have these keys.
func (d *Delivery) dropAnnotations(keys ...string) {
	n := &d.notes
	entries := n.mixed
	if entries == nil {
		entries = n.user.of(d.beginning(n.section.to))
	}
	n.mixed, n.items, n.routers = []byte{}, 0, true
	for {
		value := encoding.ValueEnd(entries, 0, len(entries))
		next := encoding.ValueEnd(entries, value, len(entries))
		if next < 0 {
			return
		}
		// Only a constructor and a size stand in front of the name, whichever encoding it has.
		named := func(key string) bool {
			head, is := bytes.CutSuffix(entries[:value], []byte(key))
			return is && len(head) > 0 && int(head[len(head)-1]) == len(key)
		}
		if !slices.ContainsFunc(keys, named) {
			n.mixed, n.items = append(n.mixed, entries[:next]...), n.items+2
		}
		entries = entries[next:]
	}
}

// Redirect sends a message of a topic to the hidden address of a subscription. If it goes to several,
// each outlet puts in its own. It is called before the message is forwarded.
func (d *Delivery) Redirect(to, topic string) {
	d.reenter(to, '0')
	d.topic, d.branched = topic, true
}

// A subscription is what the copies of a published message differ in.
type subscription struct {
	address string
	tenant  int // bytes of the topic that are left out
}

// subscription returns that of a copy of a message which this router has published; nil for others.
func (c *Copy) subscription(d *Delivery) *subscription {
	if d.topic == "" || c.outlet == nil {
		return nil
	}
	return c.outlet.subscription
}

// appendTopic appends the topic annotation, if this router adds it, to a map with so many items.
func (d *Delivery) appendTopic(out []byte, items int, c *Copy, topic string) ([]byte, int) {
	if topic == "" {
		return out, items
	}
	if s := c.subscription(d); s != nil {
		topic = topic[s.tenant:]
	}
	return appendText(append(out, keyTopic...), "", topic), items + 2
}

// Topics reports whether the next router serves subscriptions to topics.
func (h *Hop) Topics() bool {
	return slices.ContainsFunc(h.Ways(), func(w *Way) bool { return w.peer.Filters })
}

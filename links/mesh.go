package links

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// Messages to a router. A message whose receivers are at another sluice router is
// sent to that router by name: its address goes out behind a prefix that leads
// there. The router takes the prefix off, and gives the message to receivers of its
// own or returns it (credit_returns.go).

// SendTo has the message sent to a router by name: to address, behind prefix. With credit, it
// takes credit of the router. What the sender has written may not stand there: behind something
// else "amqp:/q" is another address for the routers on the way.
func (c *Copy) SendTo(prefix, address string, credit bool) {
	c.routerPrefix, c.remoteAddress, c.onCredit = prefix, address, credit
}

// Strip takes off the first n bytes of the message's address: they have led to this
// router. Credit tells whether the message has come on credit that this router has given, and
// settled whether it was sent settled where it entered the network.
func (d *Delivery) Strip(n int, credit, settled bool) {
	d.Here, d.onCredit = true, credit
	if settled && d.presettled == 0 {
		d.presettled = presettledUpstream
	}
	d.to = append(d.to[:0], d.to[n:]...)
}

// TakeOver makes this the first router of a single message that was sent here by name and cannot go back, so that it may
// go on to any other.
func (d *Delivery) TakeOver(to string, phase byte) {
	d.Origin, d.Here, d.onCredit, d.returned = 0, false, false, true
	forked := d.notes.forked
	d.reenter(to, phase)
	d.notes.forked = forked
}

// OnCredit tells whether this router has given credit for the message.
func (d *Delivery) OnCredit() bool { return d.onCredit }

// Before tells whether the message has arrived before o. Jobs that stopping routers have left here are older than others, and in the order
// of their ranks.
func (d *Delivery) Before(o *Delivery) bool {
	if own, other := d.Job().Rank(), o.Job().Rank(); own != other {
		return own < other
	}
	if d.Arrived != o.Arrived {
		return d.Arrived < o.Arrived
	}
	if d.from == o.from && d.id != o.id {
		return d.idAt(d.taken).Less(o.idAt(o.taken))
	}
	return d.sequence+uint64(d.taken) < o.sequence+uint64(o.taken) // both have come with one read
}

// Returned reports whether the message has come back from a receiver or from another router.
func (d *Delivery) Returned() bool { return d.returned }

// Body borrows what is behind the message-annotations of a message in one frame.
func (d *Delivery) Body() []byte {
	s, ok := d.Content.Whole()
	if !ok {
		return nil
	}
	b := s.Bytes()
	env, err := messaging.Scan(b, messaging.SectionMessageAnnotations)
	if err != nil {
		return nil
	}
	return b[env.Rest:]
}

// Messages of a router. A router tells others something in messages of its own.
// They are settled, few, and may get lost.

// Own tells that the message is one of a router itself, so that no link counts it. It is
// called under the lock of the sender's connection, before the message is forwarded.
func (d *Delivery) Own() {
	d.isControl = true
	c := &d.from.Counters
	c.Deliveries--
	c.Bytes -= uint64(d.Size())
	if d.presettled != 0 {
		c.Presettled--
	}
}

// maxOwn is the most of them that wait for a link.
const maxOwn = 256

// Tell sends a message of this router over the hop. The message is complete, and
// the hop's from now on. It returns false if there is no way.
func (h *Hop) Tell(message []byte, by *transport.Conn) bool {
	for _, w := range h.Ways() {
		if s := w.sharedLink(9); s != nil {
			s.mu.Lock()
			if own := s.own.Load(); own == nil {
				s.own.Store(&[][]byte{message})
			} else if len(*own) < maxOwn {
				*own = append(*own, message)
			}
			s.mu.Unlock()
			s.Wake(by)
			return true
		}
	}
	return false
}

// writeOwn writes the messages of this router, as far as the receiver's credit and
// window go.
func (s *Sender) writeOwn(o *transport.Output) {
	for s.credit.Left() > 0 {
		s.mu.Lock()
		own := s.own.Load()
		if own == nil || len(*own) == 0 {
			s.own.Store(nil)
			s.mu.Unlock()
			return
		}
		b := (*own)[0]
		t := transferOf(s, 0)
		room := s.Session().Room(&t)
		if frames := (len(b) + room - 1) / room; uint32(frames) > s.Session().RemoteWindow() {
			s.mu.Unlock()
			return
		}
		*own = (*own)[1:]
		s.mu.Unlock()
		t.DeliveryTag = s.tags.next(1)
		t.DeliveryID = s.Session().NextDelivery(nil)
		s.credit.DeliveryCount++
		for t.More = true; t.More; {
			n := min(len(b), room)
			t.More = n < len(b)
			s.Session().Send(o, s.ep, &t, b[:n], buffers.Slice{})
			b = b[n:]
		}
	}
}

// AppendOwn appends the sections in front of the body of a message of this router
// to an address.
func (p *Peer) AppendOwn(b []byte, to string) []byte {
	b = (&messaging.Header{HasPriority: true, Priority: 9}).Append(b)
	d := Delivery{envelope: envelope{to: []byte(to), notes: notes{hasTo: true}}}
	b, _ = d.annotate(b, nil, p, &d.firstCopy, "")
	return b
}

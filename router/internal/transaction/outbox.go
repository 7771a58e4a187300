package transaction

import (
	"cmp"
	"fmt"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// A message is one that a client has sent in a transaction.
type message struct {
	frames [][]byte // payloads, as they have arrived
	format uint32
	size   int64 // bytes
	cost   int64 // memory that is charged for it
	number int   // in its outbox
	reply  bool  // it is for a reply address
}

// An outbox has the messages of one transaction for one target. At the commit it sends them over a loopback link, as the
// client would have: with credit, in order, and unsettled. So the commit does not depend on the client's own link or session.
// It implements transport.LoopbackPeer.
type outbox struct {
	holding *holding
	info    links.Info // of the client's link
	link    *links.Receiver

	queue    []*message // not sent yet
	released []*message // wait for another attempt
	sent     map[amqp.DeliveryNumber]*message
	nextID   amqp.DeliveryNumber

	left    int // messages in all three
	replies int // of those
}

func (o *outbox) add(m *message) {
	m.number = len(o.queue)
	o.queue = append(o.queue, m)
	if o.left++; m.reply {
		o.replies++
	}
}

// attach attaches the link, or returns why it cannot. A broker's commit cannot be undone, so it needs a receiver beforehand.
func (o *outbox) attach() (reason string) {
	h := o.holding
	link, refusal := h.plain.addresses.Open(o.info)
	if refusal != nil {
		return fmt.Sprintf("%s takes no messages: %s", describe(o.info), refusal.Description)
	}
	o.link, o.sent = link, make(map[amqp.DeliveryNumber]*message)
	link.Overdraw() // see detach
	h.conn.Loopback(link, "transaction", o)
	link.Begin()
	if !h.x.id.Local() && o.left > o.replies && link.Gate() == links.GateClosed {
		return fmt.Sprintf("%s has no receiver", describe(o.info))
	}
	return ""
}

// feed sends as many messages as the link takes.
func (o *outbox) feed() {
	ep := o.link.Endpoint()
	for len(o.queue) > 0 && len(o.released) == 0 && ep.Attached() && o.link.Credit() > 0 && o.link.Waiting() == 0 {
		o.sendNext(ep)
	}
	if !ep.Attached() && o.left > 0 {
		o.fail(o.oldest(), "could not be forwarded")
		o.queue, o.released, o.sent, o.left, o.replies = nil, nil, nil, 0, 0
	}
}

func (o *outbox) sendNext(ep *transport.Endpoint) {
	m, id := o.queue[0], o.nextID
	o.queue[0], o.queue = nil, o.queue[1:]
	o.sent[id] = m
	o.nextID++
	for i, frame := range m.frames {
		c := buffers.GetChunk(ep.Conn().Holder(), len(frame))
		ep.Feed(id, m.format, c.Slice(0, copy(c.Bytes(), frame)), i < len(m.frames)-1)
	}
}

// awaited reports whether the commit waits for the outbox: for the outcomes of its messages, and for credit for its replies
// unless nobody is there to give it.
func (o *outbox) awaited() bool {
	return o.left > o.replies || len(o.queue) > 0 && len(o.released) == 0 && o.link.Gate() != links.GateClosed
}

// retry puts the released messages in front of the queue.
func (o *outbox) retry() {
	if len(o.released) > 0 {
		o.queue, o.released = append(o.released, o.queue...), nil
		slices.SortFunc(o.queue, byNumber)
	}
	if len(o.queue) > 0 {
		o.link.Relieve() // the connection does so only for its own links
	}
}

func byNumber(a, b *message) int { return cmp.Compare(a.number, b.number) }

// Flow implements transport.LoopbackPeer.
func (o *outbox) Flow() { o.holding.wake() }

// Disposed implements transport.LoopbackPeer.
func (o *outbox) Disposed(first amqp.DeliveryNumber, n int, state messaging.DeliveryState) {
	if state.Kind == messaging.StateReceived {
		return
	}
	h := o.holding
	again, why := judge(state, h.x.id.Local())
	for id := first; id != first+amqp.DeliveryNumber(n); id++ {
		m := o.sent[id]
		if m == nil {
			continue
		}
		if delete(o.sent, id); again {
			o.released = append(o.released, m)
			continue
		}
		if o.left--; m.reply {
			o.replies--
		} else if why != "" {
			o.fail(m, why)
		}
		h.charge(-m.cost)
		h.progressed()
	}
	h.wake()
}

// judge says whether a message with this outcome is sent again, or else why it has failed; "" if it has not. A failed delivery
// is repeated only where the commit can no longer be rolled back.
func judge(outcome messaging.DeliveryState, local bool) (again bool, why string) {
	switch outcome.Kind {
	case messaging.StateReleased:
		return true, ""
	case messaging.StateModified:
		f, _ := messaging.ParseModified(outcome)
		if f.UndeliverableHere {
			return false, "has expired, or its receiver has refused it"
		}
		return !f.DeliveryFailed || !local, "has failed at its receiver"
	case messaging.StateRejected:
		if e, _ := messaging.ParseRejected(outcome); e != nil {
			return false, fmt.Sprintf("was rejected: %.256q", e.Error())
		}
		return false, "was rejected"
	}
	return false, ""
}

func (o *outbox) fail(m *message, why string) {
	if h := o.holding; h.problem == "" {
		h.problem = fmt.Sprintf("a message for %s %s", o.describe(m), why)
		h.wake()
	}
}

// oldest returns the first message without an outcome. There must be one.
func (o *outbox) oldest() *message {
	all := slices.Concat(o.released, o.queue)
	for _, m := range o.sent {
		all = append(all, m)
	}
	return slices.MinFunc(all, byNumber)
}

// describe names the address of m.
func (o *outbox) describe(m *message) string {
	if o.info.Address == "" {
		envelope, _ := m.envelope()
		return fmt.Sprintf("%.256q", envelope.To)
	}
	return describe(o.info)
}

// detach ends the link. With flush, the remaining messages are sent first, without credit: the address then bounds and counts
// them like those of any sender that leaves.
func (o *outbox) detach(flush bool) {
	if o.link == nil {
		return
	}
	ep := o.link.Endpoint()
	if flush {
		for o.retry(); len(o.queue) > 0 && ep.Attached(); {
			o.sendNext(ep)
		}
	}
	o.queue, o.released, o.sent = nil, nil, nil
	ep.Detach(true, nil)
}

package transaction

import (
	"cmp"
	"fmt"
	"maps"
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/links/settle"
)

// A message is a message that a client has sent in a transaction, and that the router holds.
type message struct {
	frames  [][]byte // payloads, as they have arrived
	format  uint32
	size    int64  // bytes
	cost    int64  // memory that is charged for it
	number  int    // position in its outbox, which keeps the order on a retry
	reply   bool   // it is for a reply address
	expires bool   // it has a ttl or an absolute-expiry-time
	to      string // the address of a message from an anonymous link; set when it is sent

	receivers Receivers // nil unless the commit needs the address to have a receiver
	logged    *logged   // nil unless the message log is on
}

// An outbox has the messages of one transaction for one target. At the commit it sends them over a loopback link, as the
// client would have: with credit, in order, and unsettled. So the commit does not depend on the client's own link or session.
// It implements transport.LoopbackPeer.
type outbox struct {
	holding *holding
	info    links.Info // of the client's link
	link    *links.Receiver

	queue    []*message // not sent yet
	released []*message // waiting for another attempt
	sent     map[amqp.DeliveryNumber]*message
	nextID   amqp.DeliveryNumber

	left    int // number of messages in queue, released and sent
	replies int // how many of these are replies

	detached bool // the link has ended; outcomes for sent are awaited only to count losses
}

func (o *outbox) add(m *message) {
	m.number = len(o.queue)
	o.queue = append(o.queue, m)
	o.left++
	if m.reply {
		o.replies++
	}
}

// attach attaches the link, or returns why it cannot.
func (o *outbox) attach() (reason string) {
	h := o.holding
	if reason := o.recheck(); reason != "" {
		return reason
	}
	link, refusal := h.plain.addresses.Open(o.info)
	if refusal != nil {
		return fmt.Sprintf("%s takes no messages: %s", describe(o.info), refusal.Description)
	}
	o.link, o.sent = link, make(map[amqp.DeliveryNumber]*message)
	link.SetMessageLog(withoutFailures(link.MessageLog()))
	link.Overdraw() // detach may send the last messages without credit
	h.conn.Loopback(link, "transaction", o)
	link.Begin()
	return ""
}

// recheck returns why a message of an anonymous link cannot be sent any more: its receivers may have left since it arrived.
func (o *outbox) recheck() (reason string) {
	if o.info.Address != "" {
		return ""
	}
	h := o.holding
	for _, m := range o.queue {
		envelope, _ := m.envelope()
		if _, refusal := h.plain.addresses.CheckSend(o.info, envelope, h.x.id.Local()); refusal != nil {
			return fmt.Sprintf("a message for %s was refused: %s", o.describe(m), refusal.Description)
		}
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
		const why = "could not be forwarded"
		o.fail(o.oldest(), why)
		o.lose(o.unfinished(), LostFailed, why)
		o.logUnsent()
		o.holding.x.delivered = o.holding.x.delivered || len(o.sent) > 0
		o.queue = nil
		o.released = nil
		o.sent = nil
		o.left = 0
		o.replies = 0
	}
}

func (o *outbox) sendNext(ep *transport.Endpoint) {
	m := o.queue[0]
	id := o.nextID
	o.queue[0], o.queue = nil, o.queue[1:]
	o.sent[id] = m
	if o.info.Address == "" {
		m.to = o.address(m)
	}
	o.nextID++
	for i, frame := range m.frames {
		c := buffers.GetChunk(ep.Conn().Holder(), len(frame))
		ep.Feed(id, m.format, c.Slice(0, copy(c.Bytes(), frame)), i < len(m.frames)-1)
	}
}

// awaited reports whether the commit has to wait for the outbox. It waits for the outcomes of ordinary messages. For replies
// it waits only for the credit to send them, and not even for that if a reply has been released or the link's credit gate is
// closed.
func (o *outbox) awaited() bool {
	return o.left > o.replies || (len(o.queue) > 0 && len(o.released) == 0 && o.link.Gate() != links.GateClosed)
}

// retry puts the released messages in front of the queue.
func (o *outbox) retry() {
	if len(o.released) > 0 {
		o.queue = append(o.released, o.queue...)
		o.released = nil
		slices.SortFunc(o.queue, byNumber)
	}
	if len(o.queue) > 0 {
		o.link.Relieve() // the connection does not call Relieve for a loopback link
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
	h, v := o.holding, judge(state)
	var lost []*message
	for id := first; id != first+amqp.DeliveryNumber(n); id++ {
		m := o.sent[id]
		if m == nil {
			continue
		}
		delete(o.sent, id)
		h.x.delivered = h.x.delivered || v.taken
		switch {
		case o.detached:
		case v.again == always && !o.committed(m) && m.lacksReceiver():
			o.remove(m, v.why)
		case v.again == always, v.again == ifCommitted && o.committed(m):
			o.released = append(o.released, m)
			continue
		default:
			o.remove(m, v.why)
		}
		if v.why != "" {
			lost = append(lost, m)
		}
		if settle.IsFailure(&state) {
			o.logFailure(m, "it "+v.why)
		}
	}
	o.lose(lost, v.cause, v.why)
	h.wake()
	if o.detached && len(o.sent) == 0 {
		h.conn.Defer(o)
	}
}

// committed reports whether the router is responsible for delivering m, because a failure can no longer roll it back: the
// transaction is a broker's, or m is a reply, for which the commit does not wait.
func (o *outbox) committed(m *message) bool { return m.reply || !o.holding.x.id.Local() }

// remove takes a message that has its final outcome off the counts. Why is empty unless the message has failed.
func (o *outbox) remove(m *message, why string) {
	o.left--
	if m.reply {
		o.replies--
	} else if why != "" {
		o.fail(m, why)
	}
	o.holding.charge(-m.cost)
	o.holding.progressed()
}

// lose counts and logs dropped messages as lost if committed is true for them. The other messages are not counted, because
// they fail their commit.
func (o *outbox) lose(messages []*message, cause Loss, why string) {
	type kind struct {
		to    string
		cause Loss
	}
	counts := make(map[kind]int)
	for _, m := range messages {
		k := kind{o.address(m), cause}
		if cause == LostExpired && !m.expires { // its receiver has refused it
			k.cause = LostFailed
		}
		if o.committed(m) {
			counts[k]++
		}
	}
	for k, n := range counts {
		o.holding.plain.addresses.Lost(k.to, n, k.cause, "after its commit, a message "+why)
	}
}

func (o *outbox) fail(m *message, why string) {
	if h := o.holding; h.problem == "" {
		h.problem = fmt.Sprintf("a message for %s %s", o.describe(m), why)
		h.wake()
	}
}

// unfinished returns the messages without an outcome.
func (o *outbox) unfinished() []*message {
	return slices.AppendSeq(slices.Concat(o.released, o.queue), maps.Values(o.sent))
}

// oldest returns the first message without an outcome. There must be one.
func (o *outbox) oldest() *message { return slices.MinFunc(o.unfinished(), byNumber) }

// address returns the address that m is sent to.
func (o *outbox) address(m *message) string {
	if to := cmp.Or(o.info.Address, m.to); to != "" {
		return to
	}
	envelope, _ := m.envelope()
	return string(envelope.To)
}

// describe names the address of m.
func (o *outbox) describe(m *message) string { return fmt.Sprintf("%.256q", o.address(m)) }

// detach ends the loopback link. With flush, the remaining messages are first sent without credit, as a last attempt. The
// address then limits them like the messages of any sender that leaves.
func (o *outbox) detach(flush bool) {
	if o.link == nil {
		o.logUnsent()
		return
	}
	ep := o.link.Endpoint()
	if flush {
		for o.retry(); len(o.queue) > 0 && ep.Attached(); {
			o.sendNext(ep)
		}
		o.lose(o.queue, LostFailed, "could not be forwarded")
	}
	o.logUnsent()
	for _, m := range o.sent {
		m.frames = nil
		o.holding.x.delivered = true
	}
	o.queue = nil
	o.released = nil
	o.detached = true
	ep.Detach(true, nil)
	if len(o.sent) == 0 {
		o.EndBatch()
	}
}

// EndBatch implements transport.Batcher: the last outcome has come after the detach.
func (o *outbox) EndBatch() { o.link.Endpoint().Forget() }

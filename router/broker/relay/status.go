package relay

import (
	"bytes"

	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward/traffic"
)

// Status implements links.Link.
func (r *Receiver) Status() links.Status {
	s := links.ExplainRouted(r.conn, links.Status{
		In: true, Key: r.relay.key, Other: r.Other(), Onward: r.Far(), Counters: r.Counters, Priority: -1,
		Credit: r.Credit(), Granted: r.Granted(), Window: r.Session().Window(),
		Unsettled: r.unsettled, Available: r.Available(), SessionBytes: r.backlog.Bytes(),
		Paused: r.Held(), Crowded: !r.Held() && r.Session().Crowded(),
		Stopped: r.stopping && r.Credit() == 0 && !r.inside && !r.conn.BreaksOnDrain, LastDelivery: r.lastTransfer,
		Coordinator: r.Wanted().Target.Coordinator != nil,
	})
	if s.Credit == 0 && r.relay.leftovers.retry.Running() {
		s.WaitReason = "departed-senders"
	}
	if r.pacer.Waiting() && !s.Paused && !s.Crowded {
		s.WaitReason = links.WaitRateLimit
	}
	return s
}

// Stop implements links.Link. The sender gets no more credit and is asked to drain what it has;
// a router passes that request on. Links to a coordinator stay usable, so that open transactions
// can commit.
func (r *Receiver) Stop() {
	if r.stopping || r.Wanted().Target.Coordinator != nil {
		return
	}
	r.stopping = true
	if r.state != joined || r.credit.Left() <= 0 {
		return
	}
	if r.conn.BreaksOnDrain {
		r.credit.Reduce(0)
	}
	r.askFlow()
}

// Status implements links.Link.
func (s *Sender) Status() links.Status {
	failed, last := s.failures.Seen()
	return links.ExplainRouted(s.conn, links.Status{
		Key: s.relay.key, Other: s.Other(), Onward: s.Far(), Counters: s.Counters, Priority: -1,
		Credit: s.Credit(), Granted: s.Granted(), Window: s.Session().RemoteWindow(),
		Unsent: s.Undelivered(), OutgoingBytes: s.Outgoing(), FailedAttempts: failed, LastFailure: last,
	})
}

// Stop implements links.Link.
func (s *Sender) Stop() {}

// Arriving implements links.Link. Every message goes to the other half of the link.
func (*end) Arriving() links.Arriving { return links.Arriving{} }

// Since is when the delivery arrived. See links.OutstandingOf.
func (d *received) Since() int64 { return d.arrived }

// Since is when the delivery was sent.
func (d *sent) Since() int64 { return d.sentAt }

// Bottleneck implements transport.Limited.
func (s *Sender) Bottleneck(int64) transport.Bottleneck {
	if s.credit.Left() <= 0 && (s.Undelivered() > 0 || s.relay.available.Load() > 0) {
		return transport.BottleneckLinkCredit
	}
	return transport.BottleneckNone
}

// retain adds the message counts of a closed link to the totals of its address. Links to other routers are not counted.
func (e *end) retain(in, out uint64) {
	closed := e.relay.request.Closed
	if closed == nil || e.toRouter() {
		return
	}
	party := traffic.Client
	if e.Far() {
		party = traffic.Broker
	}
	closed.Add(e.relay.key, party.Counts(in, out))
}

// noteOutcome counts a delivery's first outcome if it is a failure, and comes from a client or a broker. A nil outcome
// stands for the loss of the receiver.
func (d *sent) noteOutcome(outcome *messaging.DeliveryState) {
	if s := &d.relay.out; !d.answered && !s.toRouter() {
		s.failures.Note(s.conn, d.relay.request.Info.Address, 1, outcome, d.count)
	}
	d.answered = true
}

// noteRollbacks is called for a message that a client acknowledges in a transaction, and counts a failure if its
// delivery-count is above 1. A rollback gives the message no outcome, so a poison message shows only by coming back again
// and again.
func (d *sent) noteRollbacks() {
	if d.count > 1 {
		d.noteOutcome(&messaging.DeliveryState{Kind: messaging.StateModified})
	}
}

// deliveryCount returns the delivery-count in a message's header. It returns 0 unless the payload begins with a header in
// the usual encoding.
func deliveryCount(payload []byte) uint32 {
	const headerDescriptor = "\x00\x53\x70"
	if !bytes.HasPrefix(payload, []byte(headerDescriptor)) {
		return 0
	}
	d := encoding.NewDecoder(payload)
	h, _ := messaging.DecodeHeader(&d) // a malformed header is left to the receiver
	return h.DeliveryCount
}

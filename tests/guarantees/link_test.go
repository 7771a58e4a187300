package guarantees

import (
	"encoding/binary"
	"maps"
	"slices"
	"strings"
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/tests/raw"
)

// A link is the protocol state of one link. Its callbacks run under the run's lock.
type link struct {
	run     *run
	conn    *conn
	session *session
	name    string
	handle  uint32
	sending bool
	source  *messaging.Source // from the router's attach
	target  *messaging.Target // likewise

	attached, ended bool
	endedAt         time.Time
	cause           *amqp.Error     // of its end, if the router has given one
	expelled        bool            // the router ended it
	overQuota       bool            // by refusing it, because its connection had used half its memory quota
	mayBeUnrouted   bool            // a router that did not know its link route yet ends it at the next declare
	count, limit    amqp.SequenceNo // delivery-count, and the count at which credit runs out
	drain           bool
	onChange        func() // optional: the link attached or ended, or its credit changed

	// For sending.
	presettled   bool
	settlesLast  bool            // it says so only in the last frame
	shortFrames  bool            // it reserves the upper bound for a transfer's fields, as a router does
	offset       int             // bytes sent of the current delivery
	next         func() *message // returns nil if there is nothing to send
	onSent       func(*message)  // optional
	onOutcome    func(*message, messaging.DeliveryState)
	answersDrain func() bool // optional: reports whether it is time for that
	current      *message
	stallAt      int // if not 0, the offset at which transmission stops
	abortAt      int // if not 0, the offset at which the next message that gets there is aborted
	unsettled    map[amqp.DeliveryNumber]*message

	// For receiving.
	onDelivery func(delivery)
	onBytes    func(delivery, []byte) // optional: replaces onDelivery for what is not in the ledger
	incoming   *delivery
	payload    []byte // of the incoming delivery
	aborts     int    // deliveries that the router has aborted
	// awaitsRouter is nil unless the link settles second. It has the deliveries that the router has not settled.
	awaitsRouter map[amqp.DeliveryNumber]bool
}

// offByOne is the initial-delivery-count of a sending link that counts from 0 all the same, as the Node library amqp10 does.
const offByOne = 1

type delivery struct {
	*message
	id      amqp.DeliveryNumber
	settled bool
	state   messaging.DeliveryState // of its first transfer
}

func (l *link) credit() int { return max(0, int(l.limit.Sub(l.count))) }
func (l *link) open() bool  { return l.attached && !l.ended && !l.conn.closing }

func (l *link) changed() {
	if l.onChange != nil {
		l.onChange()
	}
}

// close detaches a client's link and closes its connection.
func (l *link) close() {
	if !l.ended {
		l.conn.send(l.session.channel, &frames.Detach{Handle: l.handle, Closed: true})
	}
	l.conn.close()
}

// detach ends a client's link, and leaves its connection open.
func (l *link) detach() {
	l.conn.send(l.session.channel, &frames.Detach{Handle: l.handle, Closed: true})
	maps.DeleteFunc(l.session.links, func(_ uint32, other *link) bool { return other == l })
	l.ended, l.endedAt = true, time.Now()
}

func (l *link) end(cause *amqp.Error) {
	if l.ended {
		return
	}
	l.cause = cause
	l.overQuota = cause != nil && strings.Contains(cause.Description, "accepts no more links on this connection")
	l.ended, l.endedAt, l.expelled = true, time.Now(), !l.conn.closing
	if l.expelled && l.conn.accept == nil {
		l.run.logf("the router ended the link of %s: %v", l.name, cause)
	}
	l.changed()
}

// grant sets the credit of a receiving link.
func (l *link) grant(credit int, drain bool) {
	l.limit, l.drain = l.count+amqp.SequenceNo(credit), drain
	l.sendFlow()
}

// topUp restores the credit of a receiving link once half of it is used.
func (l *link) topUp(credit int) {
	if l.credit() <= credit/2 {
		l.grant(credit, false)
	}
}

func (l *link) sendFlow() {
	if !l.open() {
		return
	}
	l.session.sendFlow(&frames.Flow{
		Handle: l.handle, HasHandle: true, DeliveryCount: l.count, HasDeliveryCount: true,
		LinkCredit: uint32(l.credit()), HasLinkCredit: true, Drain: l.drain,
	})
}

func (l *link) handleFlow(f *frames.Flow) {
	if l.sending {
		limit := f.DeliveryCount + amqp.SequenceNo(f.LinkCredit)
		if limit.Less(l.limit) && l.open() && !l.conn.yieldsCredit {
			l.run.violation("credit limit lowered", "%s, from %d to %d", l.conn.name, l.limit, limit)
		}
		l.limit, l.drain = limit, f.Drain
	} else if f.HasDeliveryCount {
		l.count = f.DeliveryCount
	}
	if f.Echo {
		l.sendFlow()
	}
	l.changed()
}

// transmit encodes one batch of transfers, within credit and the session window.
func (l *link) transmit() {
	c, s := l.conn, l.session
	for l.sending && l.open() && len(c.out) < 4*maxFrame && int32(s.windowEnd-s.nextOutgoing) > 0 {
		t := frames.Transfer{Handle: l.handle}
		if l.current == nil && !l.startDelivery(&t) || l.stallAt > 0 && l.offset >= l.stallAt {
			return
		}
		if l.abortAt > 0 && l.offset >= l.abortAt {
			l.abortAt = 0
			l.abortDelivery()
			continue
		}
		m := l.current
		t.HasSettled = t.HasSettled || l.settlesLast
		n := min(m.length()-l.offset, raw.FullPayload(c.frame, t))
		if l.shortFrames {
			n = min(n, c.frame-frames.TransferOverhead(&t))
		}
		t.More = l.offset+n < m.length()
		if l.settlesLast {
			t.Settled = !t.More
		}
		c.out = m.appendRange(frames.AppendTransferFrame(c.out, s.channel, &t, n), l.offset, n)
		s.nextOutgoing++
		l.offset += n
		if !t.More {
			l.current, l.offset = nil, 0
			if l.onSent != nil {
				l.onSent(m)
			}
		}
	}
}

// startDelivery fills in the first transfer of the next message. If there is none, it
// answers a pending drain.
func (l *link) startDelivery(t *frames.Transfer) bool {
	if l.credit() == 0 {
		return false
	}
	if l.current = l.next(); l.current == nil {
		if l.drain && (l.answersDrain == nil || l.answersDrain()) {
			l.count = l.limit
			l.sendFlow()
		}
		return false
	}
	t.DeliveryID, t.HasDeliveryID = l.session.nextDelivery, true
	t.DeliveryTag, t.HasDeliveryTag = binary.BigEndian.AppendUint32(nil, uint32(t.DeliveryID)), true
	t.Settled, t.HasSettled, t.HasMessageFormat = l.presettled, true, true
	if !t.Settled {
		l.unsettled[t.DeliveryID] = l.current
	}
	l.session.nextDelivery++
	l.count++
	return true
}

// abortDelivery aborts the message that is half sent.
func (l *link) abortDelivery() {
	l.conn.send(l.session.channel, &frames.Transfer{Handle: l.handle, Aborted: true})
	l.session.nextOutgoing++
	for id, m := range l.unsettled {
		if m == l.current {
			delete(l.unsettled, id)
			l.session.settledHere[id] = true
		}
	}
	l.current.aborted = true
	l.current, l.offset = nil, 0
}

func (l *link) handleTransfer(t *frames.Transfer, payload []byte) {
	if l.incoming == nil {
		if l.credit() == 0 {
			l.run.violation("transfer without credit", "to %s, limit %d", l.conn.name, l.limit)
		}
		l.count++
		l.incoming, l.payload = &delivery{id: t.DeliveryID, state: t.State.Clone()}, l.payload[:0]
		if l.awaitsRouter != nil {
			l.awaitsRouter[t.DeliveryID] = true
		}
	}
	d := l.incoming
	d.settled = d.settled || t.Settled
	if d.settled || t.Aborted {
		delete(l.awaitsRouter, d.id)
	}
	if len(l.payload)+len(payload) > cap(l.payload) {
		l.payload = slices.Grow(l.payload, len(l.payload)+len(payload)) // append would copy more often
	}
	l.payload = append(l.payload, payload...)
	if t.More && !t.Aborted {
		return
	}
	l.incoming = nil
	if t.Aborted {
		l.aborts++
	}
	if !t.Aborted && l.onBytes != nil {
		l.onBytes(*d, l.payload)
	} else if !t.Aborted {
		if d.message = l.run.identify(l.payload); d.message == nil {
			l.run.violation("corrupt message", "%d bytes ending in %#x at %s", len(l.payload), l.payload[max(0, len(l.payload)-8):], l.name)
		} else {
			l.onDelivery(*d)
		}
	}
	l.changed()
}

// settle reports whether the router is sent the outcome.
func (l *link) settle(d delivery, outcome messaging.DeliveryState) bool {
	if d.settled || !l.open() {
		return false
	}
	waits := l.awaitsRouter[d.id]
	l.conn.send(l.session.channel, &frames.Disposition{Role: amqp.RoleReceiver, First: d.id, Last: d.id, Settled: !waits, State: outcome})
	return true
}

func (l *link) settledByRouter(f *frames.Disposition) {
	for id := f.First; f.Settled && !f.Last.Less(id); id++ {
		delete(l.awaitsRouter, id)
	}
}

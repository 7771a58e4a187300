package links

import (
	"fmt"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

// This file detects and ends stalled messages. The router may forward a message while it is still arriving, and a link
// carries one message after the other (§2.6.14). A sender that stops in the middle of a message therefore blocks the
// receiver for all other senders. When other messages are waiting, the address periodically calls AbortIfStalled to reject
// such a message.
//
// The methods of Upload and Receiver in this file are called under the lock of the incoming link's connection, and the
// methods of Sender under the lock of the outgoing link's connection. Times are clock.Now values, and timeouts are in
// nanoseconds.

// minProgress is the number of bytes by which a message has to grow before that counts as progress.
const minProgress = 4 << 10

// An Upload identifies a message that is still arriving. It holds no reference to the Delivery, so it may be kept after the
// message has ended; Active then returns false.
type Upload struct {
	From *Receiver           // the incoming link
	id   amqp.DeliveryNumber // the incoming delivery-id
}

// Upload returns the value that identifies d while it is arriving.
func (d *Delivery) Upload() Upload { return Upload{d.from, d.id} }

// Awaited returns the incomplete message whose next bytes the outgoing link is waiting for, having written all that have
// arrived. If there is no such message, ok is false.
func (s *Sender) Awaited() (u Upload, ok bool) {
	if c := s.current; c != nil && !c.d.Complete() && c.encoded == c.d.Size() {
		return c.d.Upload(), true
	}
	return u, false
}

// longStream is the size in bytes above which a message counts as streamed until it has been written completely, even after
// it has fully arrived. Otherwise a receiver that has kept up with it for an hour could be skipped as slow during the last
// part, which is buffered in the router.
const longStream = 1 << 20

// SendsStream describes the message that the link is writing: whether it is larger than longStream, and whether it is still
// arriving. Both results are false if the link is between messages.
func (s *Sender) SendsStream() (large, arriving bool) {
	if s.current == nil {
		return false, false
	}
	return s.current.d.Largest() > longStream, !s.current.d.Complete()
}

// Active reports whether the message has been forwarded and is still arriving. Like AbortIfStalled, it is called under the
// lock of From's connection.
func (u Upload) Active() bool {
	m := &u.From.current
	return m.d != nil && m.d.id == u.id && m.state == messageForwarded
}

// streamState holds the rarely needed state of the message that is arriving on a link. It is allocated on demand.
type streamState struct {
	id         uint64 // id of an ordered stream (stream_order.go), from the previous router's annotation; 0 for none
	timeout    int64  // the stall timeout from SetStallTimeout
	hasTimeout bool   // timeout has been set
}

func (m *current) streamState() *streamState {
	if m.stream == nil {
		m.stream = new(streamState)
	}
	return m.stream
}

// SetStallTimeout gives the message, which must be Active, a stall timeout that overrides the timeouts of its addresses.
func (u Upload) SetStallTimeout(timeout int64) {
	st := u.From.current.streamState()
	st.timeout = timeout
	st.hasTimeout = true
}

// StallTimeout returns the timeout that was set with SetStallTimeout, or else ofAddress, the timeout of the calling address.
func (u Upload) StallTimeout(ofAddress int64) int64 {
	if st := u.From.current.stream; st != nil && st.hasTimeout {
		return st.timeout
	}
	return ofAddress
}

// AbortIfStalled rejects the message if it has made no progress for timeout although its receivers would have taken more,
// and reports whether it has done so. Time during which the router itself has paused the link does not count. Time during
// which other links fill the window of its session does count, because their frames may be waiting for this very message to
// end.
func (u Upload) AbortIfStalled(now, timeout int64) (aborted bool) {
	switch r := u.From; {
	case !u.Active():
	// An ordered stream (an incomplete message with several destinations) may be waiting for receivers that only its root,
	// the first router where it has several, knows about.
	case r.current.ordered != nil && !r.current.ordered.Root():
	case r.hasStalled(now, timeout):
		r.reject(fmt.Sprintf("the message blocked its receivers and made no progress for %v; %s", time.Duration(timeout), r.stallRemedy()))
		return true
	}
	return false
}

// hasStalled reports whether the arriving message has made no progress for timeout. It restarts that time while the router
// itself keeps the link paused.
func (r *Receiver) hasStalled(now, timeout int64) bool {
	if r.paused() || (r.Held() && r.Session().Full()) {
		r.current.progressed(now)
	}
	return now-r.current.progressAt >= timeout
}

// stallRemedy returns the advice for the sender of a stalled message.
func (r *Receiver) stallRemedy() string {
	if r.Session().Full() {
		return "other links have filled its session, so send large messages on separate sessions"
	}
	return "send it without pauses, or raise stallTimeoutSeconds of the address"
}

// Blocked reports whether the incoming link is paused because the message's receivers do not take it, and the message has
// made no progress for timeout.
func (u Upload) Blocked(now, timeout int64) bool {
	return u.Active() && u.From.Held() && now-u.From.current.progressAt >= timeout
}

// Release ends the message, which must be Active, with the outcome released.
func (u Upload) Release() { u.From.refuse(messaging.Released) }

// progressed restarts the stall timeout of the message.
func (m *current) progressed(now int64) { m.progressAt, m.progressSize = now, m.size }

// reject ends the message that is arriving with the outcome overLimit(why).
func (r *Receiver) reject(why string) { r.refuse(overLimit(why)) }

// overLimit returns the outcome rejected, with the condition amqp:resource-limit-exceeded and the description why.
func overLimit(why string) messaging.DeliveryState {
	return messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "%s", why))
}

// refuse ends the message that is arriving, which has been forwarded, with an outcome. The message and its branches (its
// deliveries at other addresses) are aborted towards their receivers, and its remaining frames are discarded. The link stays
// attached.
func (r *Receiver) refuse(outcome messaging.DeliveryState) {
	m := &r.current
	r.reportRejection(m.d, outcome)
	m.d.abortOutcome = &outcome
	m.state = messageDiscarded
	for _, b := range m.branches {
		b.abortOutcome = &outcome
	}
	m.abortOrdered()
	for _, b := range m.branches {
		r.giveUp(b)
	}
	r.giveUp(m.d)
	r.resume()
}

// GivenUp returns the outcome of an aborted message: the one that was passed to Receiver.refuse, or the zero state if the
// message was aborted in another way, for example by its sender.
func (d *Delivery) GivenUp() messaging.DeliveryState {
	if d.abortOutcome != nil {
		return *d.abortOutcome
	}
	return messaging.DeliveryState{}
}

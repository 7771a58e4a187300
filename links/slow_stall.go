package links

import (
	"fmt"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
)

// A link carries one message after the other (§2.6.14), so a sender that stops in the middle of one
// blocks its receiver. The address has such a message aborted when others wait.

// minProgress is how many more bytes of a message count as progress.
const minProgress = 4 << 10

// An Upload names a message that is still arriving.
type Upload struct {
	From *Receiver
	id   amqp.DeliveryNumber
}

// Upload names the message.
func (d *Delivery) Upload() Upload { return Upload{d.from, d.id} }

// Awaited returns the message whose next bytes the link waits for.
func (s *Sender) Awaited() (u Upload, ok bool) {
	if c := s.current; c != nil && !c.d.Complete() && c.encoded == c.d.Size() {
		return c.d.Upload(), true
	}
	return u, false
}

// longStream is the size above which a message counts as a stream to its end. Otherwise a receiver that has followed
// it for an hour could be skipped for the last part, which waits in the router.
const longStream = 1 << 20

// SendsStream reports whether the link is in the middle of a message that is very large, and whether that
// message is still arriving.
func (s *Sender) SendsStream() (large, arriving bool) {
	if s.current == nil {
		return false, false
	}
	return s.current.d.Largest() > longStream, !s.current.d.Complete()
}

// Active tells whether the message is still arriving. Like AbortIfStalled, it is called under the
// lock of From's connection.
func (u Upload) Active() bool {
	m := &u.From.current
	return m.d != nil && m.d.id == u.id && m.state == messageForwarded
}

// streamState is what only some incomplete messages need.
type streamState struct {
	id         uint64 // of an ordered stream, as the previous router says
	timeout    int64
	hasTimeout bool
}

func (m *current) streamState() *streamState {
	if m.stream == nil {
		m.stream = new(streamState)
	}
	return m.stream
}

// SetStallTimeout gives the message, which is Active, a timeout that overrides those of its addresses.
func (u Upload) SetStallTimeout(timeout int64) {
	st := u.From.current.streamState()
	st.timeout, st.hasTimeout = timeout, true
}

// StallTimeout is the timeout of the message at an address that has this one.
func (u Upload) StallTimeout(ofAddress int64) int64 {
	if st := u.From.current.stream; st != nil && st.hasTimeout {
		return st.timeout
	}
	return ofAddress
}

// AbortIfStalled rejects the message if it has made no progress for timeout, although its receivers
// would have taken more. That includes a message whose session is filled by other links: their frames
// may be waiting for this very message to end.
func (u Upload) AbortIfStalled(now, timeout int64) (aborted bool) {
	switch r := u.From; {
	case !u.Active():
	case r.current.ordered != nil && !r.current.ordered.Root(): // it may wait for receivers that only the root knows of
	case r.paused() || r.Held() && r.Session().Full():
		r.current.progressed(now)
	case now-r.current.progressAt >= timeout:
		remedy := "send it without pauses, or raise stallTimeoutSeconds of the address"
		if r.Session().Full() {
			remedy = "other links have filled its session, so send large messages on separate sessions"
		}
		r.reject(fmt.Sprintf("the message blocked its receivers and made no progress for %v; %s", time.Duration(timeout), remedy))
		return true
	}
	return false
}

// Blocked tells whether the receivers have kept the message from going on for timeout.
func (u Upload) Blocked(now, timeout int64) bool {
	return u.Active() && u.From.Held() && now-u.From.current.progressAt >= timeout
}

// Release releases the message, which is Active.
func (u Upload) Release() { u.From.refuse(messaging.Released) }

func (m *current) progressed(now int64) { m.progressAt, m.progressSize = now, m.size }

// reject ends the current message for lack of a resource.
func (r *Receiver) reject(why string) { r.refuse(overLimit(why)) }

func overLimit(why string) messaging.DeliveryState {
	return messaging.Rejected(amqp.Errorf(amqp.CondResourceLimitExceeded, "%s", why))
}

// refuse ends the current message with an outcome. The rest of it is thrown away.
func (r *Receiver) refuse(outcome messaging.DeliveryState) {
	m := &r.current
	r.reportRejection(m.d, outcome)
	m.d.refusal, m.state = &outcome, messageDiscarded
	for _, b := range m.branches {
		b.refusal = &outcome
	}
	m.abortOrdered()
	for _, b := range m.branches {
		r.giveUp(b)
	}
	r.giveUp(m.d)
	r.resume()
}

// GivenUp is the outcome of a message that has been aborted: none, if the sender has done so.
func (d *Delivery) GivenUp() messaging.DeliveryState {
	if d.refusal != nil {
		return *d.refusal
	}
	return messaging.DeliveryState{}
}

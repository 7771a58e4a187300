package links

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// ControlSenderOptions are what a ControlSender is made from.
type ControlSenderOptions struct {
	// QueueBytes bounds what the link holds: the bytes of messages that have
	// not left for the socket, and controlOverhead for each message that has no
	// outcome. The bound is hard.
	QueueBytes int64

	ControlEvents
}

// controlOverhead is what a message counts for besides its bytes, so that the
// bound holds for those that have none, and for peers that never settle.
const controlOverhead = 64

// A ControlSender is a link on which the control plane sends. But for Send and
// Queued it is guarded by the lock of its connection.
type ControlSender struct {
	controlEnd
	o ControlSenderOptions
	terms

	credit   transport.OutgoingCredit
	current  *controlCopy // being written
	tags     tags
	transfer frames.Transfer

	mu     mutex[ControlSender] // guards the fields below
	conn   *transport.Conn      // once the link is bound
	queue  []*controlCopy
	used   int64 // of QueueBytes
	closed bool
	posted bool // news about the queue is under way
}

var _ interface {
	transport.Sending
	transport.Initiated
	transport.Detached
	transport.Prioritized
} = (*ControlSender)(nil)

// controlCopy is a message that a ControlSender has accepted.
type controlCopy struct {
	s       *ControlSender
	id      amqp.DeliveryNumber
	rest    []byte // not yet written
	outcome func(messaging.DeliveryState)
	settled bool // wanted so
	state   copyState
}

// NewControlSender returns a link on which the control plane sends. a is the
// attach of a peer that begins the link; nil where this router does.
func NewControlSender(a *frames.Attach, o ControlSenderOptions) *ControlSender {
	s := &ControlSender{o: o, terms: terms{settles: amqp.SenderSettleMixed}}
	s.credit.Begin(amqp.FirstSerial)
	s.events = o.ControlEvents
	if a != nil {
		s.terms = termsOf(a)
	}
	return s
}

// Bind implements transport.Link.
func (s *ControlSender) Bind(e *transport.Endpoint) {
	s.ep = e
	s.mu.Lock()
	s.conn = e.Conn()
	s.mu.Unlock()
}

// Answered implements transport.Initiated.
func (s *ControlSender) Answered(a *frames.Attach) {
	s.terms = termsOf(a)
	s.answered(a)
}

// Queued is what the link holds of QueueBytes now. It may be called from
// anywhere.
func (s *ControlSender) Queued() int64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.used
}

// Send has a message sent, when the peer's credit and window allow, in the order
// of the calls. It may be called from any goroutine, and before the link is
// attached. The message is taken.
//
// Without an error outcome, if not nil, is called exactly once, under the lock
// of the connection: with the receiver's outcome; for messages that are sent
// settled with accepted, when they are written; with released or modified if
// the link ends before, for those that it has not begun and those that it has;
// with rejected for those that the receiver has said to be too large. Its state
// is owned. The error is ErrQueueFull or ErrLinkGone.
func (s *ControlSender) Send(message []byte, settled bool, outcome func(messaging.DeliveryState)) error {
	_, err := s.enqueue([]*controlCopy{{s: s, rest: message, settled: settled, outcome: outcome, state: copyBound}}, false)
	return err
}

// SendAll has messages sent settled, like Send, and returns how many were accepted:
// those behind the first that was not are not either. Urgent ones go before all that
// have not been begun. The messages are not changed; other links may have them, too.
func (s *ControlSender) SendAll(messages [][]byte, urgent bool) (int, error) {
	list := make([]*controlCopy, len(messages))
	for i, m := range messages {
		list[i] = &controlCopy{s: s, rest: m, settled: true, state: copyBound}
	}
	return s.enqueue(list, urgent)
}

func (s *ControlSender) enqueue(list []*controlCopy, urgent bool) (accepted int, err error) {
	s.mu.Lock()
	for _, c := range list {
		cost := int64(len(c.rest)) + controlOverhead
		if s.closed {
			err = ErrLinkGone
		} else if s.used+cost > s.o.QueueBytes {
			err = ErrQueueFull
		}
		if err != nil {
			break
		}
		s.used += cost
		accepted++
	}
	if urgent {
		s.queue = slices.Concat(list[:accepted], s.queue)
	} else {
		s.queue = append(s.queue, list[:accepted]...)
	}
	conn := s.conn
	first := accepted > 0 && conn != nil && !s.posted
	if first {
		s.posted = true
	}
	s.mu.Unlock()
	if first {
		postAndWake(conn, transport.Post{To: s}, nil)
	}
	return accepted, err
}

// HandlePost implements transport.PostHandler.
func (s *ControlSender) HandlePost(*transport.Post) {
	s.mu.Lock()
	s.posted = false
	s.mu.Unlock()
	if !s.gone {
		s.ep.Session().Ready(s.ep)
	}
}

// free takes n off what the link holds.
func (s *ControlSender) free(n int64) {
	s.mu.Lock()
	s.used -= n
	s.mu.Unlock()
}

// Written implements transport.Sending.
func (s *ControlSender) Written(n int64) { s.free(n) }

// Flow implements transport.Link (§2.6.7).
func (s *ControlSender) Flow(f *frames.Flow) error {
	if !s.credit.Flow(f) {
		return nil
	}
	s.tryDrain() // for which no window is needed
	s.ep.Session().Ready(s.ep)
	return nil
}

// FlowState implements transport.Link.
func (s *ControlSender) FlowState(f *frames.Flow) { s.credit.FlowState(f, s.waiting()) }

func (s *ControlSender) waiting() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return len(s.queue)
}

// tryDrain answers a drain when nothing is left that could be sent: the credit
// is used up (§2.6.7).
func (s *ControlSender) tryDrain() {
	if !s.credit.DrainDue || s.current != nil || s.credit.Left() > 0 && s.waiting() > 0 {
		return
	}
	s.credit.Exhaust()
	s.ep.WantFlow()
}

// WriteTransfers implements transport.Sending.
func (s *ControlSender) WriteTransfers(o *transport.Output, room int) (again bool) {
	for room > 0 && !o.Full() && s.ep.Session().RemoteWindow() > 0 {
		if s.gone {
			return false
		}
		if s.current == nil {
			if s.current = s.pop(); s.current == nil {
				s.tryDrain()
				return false
			}
		}
		room -= s.write(o, s.current)
	}
	return true
}

// pop returns the next message, if there is credit for it.
func (s *ControlSender) pop() *controlCopy {
	for s.credit.Left() > 0 {
		s.mu.Lock()
		if len(s.queue) == 0 {
			s.queue = nil
			s.mu.Unlock()
			return nil
		}
		c := s.queue[0]
		s.queue[0] = nil
		s.queue = s.queue[1:]
		s.mu.Unlock()
		if s.most == 0 || int64(len(c.rest)) <= s.most {
			return c
		}
		c.end(dropped, s.refusal())
	}
	return nil
}

// write writes one frame of c and returns about how large it is.
func (s *ControlSender) write(o *transport.Output, c *controlCopy) int {
	t := &s.transfer
	*t = frames.Transfer{Handle: uint32(s.ep.Handle())}
	if c.state == copyCut { // the receiver has settled and wants no more of it
		t.Aborted = true
		s.ep.Session().Send(o, s.ep, t, nil)
		s.current = nil
		c.end(senderAborted, messaging.DeliveryState{})
		return controlOverhead
	}
	if c.state == copyBound {
		if !s.begin(c) {
			return controlOverhead
		}
		t.HasDeliveryID, t.DeliveryID = true, c.id
		t.HasDeliveryTag, t.DeliveryTag = true, s.tags.next(8)
		t.HasMessageFormat = true
	}
	t.HasSettled, t.Settled = true, c.state == copyBegunSettled
	t.More = true // as far as the size of the frame depends on it
	n := min(len(c.rest), s.ep.Session().Room(t))
	t.More = n < len(c.rest)
	s.ep.Session().Send(o, s.ep, t, c.rest[:n])
	c.rest = c.rest[n:]
	if n > 0 {
		o.Charge(s, int64(n))
	}
	if !t.More {
		s.current = nil
		c.end(wroteLast, messaging.Accepted)
	}
	return n + controlOverhead
}

// begin numbers c for its first transfer. It returns false if c has ended instead.
func (s *ControlSender) begin(c *controlCopy) bool {
	first, unsettled := wroteFirst, transport.Unsettled(c)
	if s.settles == amqp.SenderSettleSettled || c.settled && s.settles == amqp.SenderSettleMixed {
		first, unsettled = wroteFirstSettled, nil
	}
	if c.end(first, messaging.DeliveryState{}); c.state == copyOver {
		return false
	}
	s.credit.DeliveryCount++
	c.id = s.ep.Session().NextDelivery(unsettled)
	return true
}

// end gives back what the message does not need after e, and reports the outcome,
// which is taken, if there is one now. After a forbidden event the message has failed:
// it shares nothing, and the control plane may be waiting for its outcome.
func (c *controlCopy) end(e copyEvent, outcome messaging.DeliveryState) {
	was := c.state
	if !c.step(e) {
		c.state, outcome = copyOver, messaging.Modified(true, false, nil)
		if c.s.current == c {
			c.s.current = nil
		}
	}
	if was.reads() && !c.state.reads() {
		c.s.free(int64(len(c.rest)))
		c.rest = nil
	}
	if was.counts() && !c.state.counts() {
		c.s.free(controlOverhead)
		if c.outcome != nil {
			c.outcome(outcome)
		}
	}
}

// Link implements transport.Unsettled.
func (c *controlCopy) Link() transport.Link { return c.s }

// Disposed implements transport.Unsettled.
func (c *controlCopy) Disposed(p *transport.Disposition) bool {
	state := p.State
	if !p.Settled {
		if !state.IsTerminal() {
			return false
		}
		// The receiver settles second: it is told so now (§2.6.12).
		c.s.ep.Session().Dispose(amqp.RoleSender, c.id, 1, true, messaging.DeliveryState{})
	}
	if !state.IsTerminal() {
		state = c.s.outcome()
	}
	c.end(receiverSettled, state.Clone())
	if c.state == copyCut {
		c.s.ep.Session().Ready(c.s.ep) // to abort the rest
	}
	return true
}

// Resolved implements transport.Unsettled. Outcomes come from the peer only.
func (c *controlCopy) Resolved(*transport.Disposition) bool { return false }

// Lost implements transport.Unsettled.
func (c *controlCopy) Lost(amqp.DeliveryNumber, int) {
	c.end(receiverLost, messaging.Modified(true, false, nil))
}

// Gone implements transport.Link: what has not been begun is released; what has
// and is not settled has failed.
func (s *ControlSender) Gone(bool) {
	s.gone = true
	s.mu.Lock()
	s.closed = true
	queue := s.queue
	s.queue = nil
	s.mu.Unlock()
	if c := s.current; c != nil {
		s.current = nil
		if c.state == copyBegunSettled { // it is not in the session's table
			c.Lost(0, 1)
		} else {
			c.end(linkGone, messaging.DeliveryState{})
		}
	}
	for _, c := range queue {
		c.end(dropped, messaging.Released)
	}
	s.ended()
}

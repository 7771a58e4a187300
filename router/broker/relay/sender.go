package relay

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
)

// A Sender is the end of a relay on which this router sends.
type Sender struct {
	end
	outgoing // credit.go

	taken []frame             // out of the queue, in order
	next  int                 // index into taken
	at    int                 // bytes of its payload that have been written
	cut   bool                // a part of it has been written
	id    amqp.DeliveryNumber // of the delivery that is being written

	fragment messaging.Fragment // of that delivery

	unsettled int64           // deliveries
	postings  postings        // work.go
	deadline  transport.Timer // while it is finishing

	transfer frames.Transfer // reused
	Counters links.Counters
	failures links.Failures
}

var _ interface {
	Link
	transport.Sending
	transport.Initiated
	transport.Detached
	transport.Deferring
	transport.Limited
} = (*Sender)(nil)

// Answered implements transport.Initiated.
func (s *Sender) Answered(a *frames.Attach) {
	if c := s.relay.coordinator; c != nil {
		c.meet(a)
	}
	s.joins(a)
}

// Bind implements transport.Link.
func (s *Sender) Bind(e *transport.Endpoint) {
	s.end.Bind(e)
	if !s.Far() && !e.AnsweredEarly() { // the other end has been answered, and the peer is told so
		s.credit.Begin(s.relay.reply.InitialDeliveryCount)
	}
}

// HandlePost implements transport.PostHandler.
func (s *Sender) HandlePost(p *transport.Post) {
	switch p.Kind {
	case postFrames:
		if s.state == ended { // the other end has not heard of it yet
			s.drop()
			return
		}
		if s.Session().RemoteWindow() == 0 || s.conn.Blocked.Load() {
			s.wait(true)
		}
		s.Session().Ready(s.ep)
	case postDrained:
		s.drained, s.drainedAt = true, uint32(p.First)
		if s.state == joined {
			s.tryDrain()
		}
	case postFinished:
		if s.relay.coordinator.finished = true; s.state == finishing {
			s.finish()
		}
	case postOverdue:
		if s.state != ended {
			s.giveUp(amqp.Errorf(amqp.CondTransactionRollback, "a transaction with messages on this link was still unfinished %v after the end of its coordinator link", outcomeTimeout))
		}
	case postEnded:
		if s.state != joined {
			s.follow()
			return
		}
		s.state = finishing
		if !s.finish() {
			s.chargeLeftovers(s.Outgoing())
			s.limitFinish()
			s.Session().Ready(s.ep)
		}
	default:
		s.heard(p.Kind)
	}
}

// finish ends the link when all has been sent that came before the end of the other one, or
// when the receiver wants nothing more.
func (s *Sender) finish() bool {
	if s.due() != nil || s.needed() {
		return false
	}
	s.drop()
	s.follow()
	return true
}

// How long the far end waits for each answer of the next hop after the near end has gone. A coordinator link waits
// longer, so that it can still roll back a transaction whose message got no outcome.
const (
	outcomeTimeout = 20 * time.Second
	answerTimeout  = 30 * time.Second
)

// limitFinish begins that time anew, if a finishing link waits for such an answer.
func (s *Sender) limitFinish() {
	if s.state != finishing || !s.needed() {
		s.deadline.Stop()
		return
	}
	timeout := outcomeTimeout
	if s.relay.coordinator != nil {
		timeout = answerTimeout
	}
	s.deadline.Set(s.conn, timeout, func() {
		s.giveUp(amqp.Errorf(amqp.CondDetachForced, "the broker gave no answer within %v", timeout))
	})
}

// giveUp ends the far link. Only the near end hears why, since some brokers close the connection because of an error.
func (s *Sender) giveUp(why *amqp.Error) {
	s.cause.Err = why
	s.ep.Detach(true, nil)
}

// needed reports whether a transaction still needs the link.
func (s *Sender) needed() bool {
	c := s.relay.coordinator
	return s.postings.awaited > 0 || c != nil && c.used && !c.finished
}

// peek returns the frame to write next, or nil.
func (s *Sender) peek() *frame {
	if s.next == len(s.taken) {
		clear(s.taken)
		s.taken, s.next = s.taken[:0], 0
		r := s.relay
		r.mu.Lock()
		s.taken, r.queue = r.queue, s.taken
		r.mu.Unlock()
		if len(s.taken) == 0 {
			return nil
		}
	}
	return &s.taken[s.next]
}

// due is peek for a frame that may be written now. The first one of a delivery needs credit, and
// a discharge waits for its transaction.
func (s *Sender) due() *frame {
	f := s.peek()
	for ; f != nil && s.skips(f); f = s.peek() {
		s.skip(f)
	}
	if f == nil || s.cut || !f.first || s.credit.Left() > 0 && !f.request.waits() {
		return f
	}
	return nil
}

// advance goes on from f to the next frame.
func (s *Sender) advance(f *frame) {
	f.payload.Release()
	*f = frame{}
	s.next++
	s.at, s.cut = 0, false
}

// WriteTransfers implements transport.Sending.
func (s *Sender) WriteTransfers(o *transport.Output, room int) (again bool) {
	f := s.due()
	for ; f != nil && room > 0 && !o.Full() && s.Session().RemoteWindow() > 0; f = s.due() {
		n := s.write(o, f)
		if n < 0 {
			return false
		}
		room -= n
	}
	if s.state == finishing && s.finish() {
		return false
	}
	if !s.deadline.Running() { // the wait may have begun with these frames
		s.limitFinish()
	}
	s.wait(f == nil || s.Session().RemoteWindow() == 0 || s.conn.Blocked.Load())
	return f != nil
}

// wait sees to what the other end must know, and to the memory of what is left, if that may stay
// there for long.
func (s *Sender) wait(long bool) {
	if s.state != joined {
		return
	}
	s.offerCredit()
	s.tryDrain()
	if r := s.relay; r.stuck != (long && s.peek() != nil) {
		r.mu.Lock()
		if r.stuck = !r.stuck; r.stuck {
			compact(r.queue)
		}
		r.mu.Unlock()
		if r.stuck {
			compact(s.taken[s.next:])
		}
	}
}

// write writes the frame, or as much of it as fits into one of the peer. It returns less than
// zero if the link has ended.
func (s *Sender) write(o *transport.Output, f *frame) int {
	t := &s.transfer
	if s.cut {
		*t = frames.Transfer{Settled: f.Settled, HasSettled: f.HasSettled, More: f.More, Batchable: f.Batchable}
		if f.posting != nil { // §4.4.1: each frame names the transaction
			t.State = f.State
		}
	} else {
		if f.request != nil {
			f.request.decide(f)
		}
		*t = f.Transfer
		if f.first {
			s.begin(f)
			if f.d != nil && f.d.early != nil && f.d.early.State.Kind != messaging.StateNone {
				t.State = f.d.early.State
			}
		} else { // §2.7.5: a continuation frame need not repeat these fields, and a full one may not fit with them
			t.HasDeliveryID, t.HasDeliveryTag, t.HasMessageFormat = false, false, false
		}
		t.DeliveryID = s.id
	}
	if f.d.settledEarly() {
		t.Settled, t.HasSettled = true, true
	}
	if f.Aborted { // which settles it (§2.7.5); some brokers refuse a settled flag that changes
		t.Settled, t.HasSettled = false, false
	}
	t.Handle = uint32(s.ep.Handle())
	size := s.Session().RoomFor(t, f.payload.Len()-s.at)
	if size <= 0 {
		s.cause.Err = amqp.Errorf(amqp.CondFrameSizeTooSmall, "the max-frame-size of the receiver is too small for the transfer frames of this link")
		s.ep.Detach(true, s.cause.Err)
		return -1
	}
	n := min(f.payload.Len()-s.at, size, s.conn.PayloadLimit())
	rest := f.payload.Len() - s.at - n
	t.More = t.More || rest > 0
	settled := t.Settled
	if !f.Settled && settled && !f.Aborted && s.relay.settleMode() == amqp.SenderSettleUnsettled { // §2.7.5
		if t.Settled = false; !t.More {
			s.Session().Dispose(amqp.RoleSender, s.id, 1, true, t.State.Clone())
		}
	}
	part := f.payload.Part(s.at, s.at+n)
	s.send(o, t, part, f.first && !s.cut)
	s.Counters.Bytes += uint64(n)
	if rest > 0 {
		s.at, s.cut = s.at+n, true
		o.Charge(s, int64(n))
		return n + frameBytes
	}
	o.Charge(s, int64(n)+frameBytes)
	if f.d != nil && (settled || f.Aborted) {
		s.Session().Settled(s.id)
		s.settled(f.d)
	}
	if f.posting != nil && f.last() {
		s.posted(f.posting, f.d == nil || f.d.over || settled || f.Aborted)
	}
	s.advance(f)
	return n + frameBytes
}

// send sends one transfer. A client's aborted delivery ends so that it cannot be decoded.
func (s *Sender) send(o *transport.Output, t *frames.Transfer, part buffers.Slice, first bool) {
	switch {
	case s.Far(): // brokers and routers understand an abort
	case t.Aborted && !first:
		s.Session().Send(o, s.ep, t, s.fragment.AbortPayload())
		return
	case t.More:
		s.fragment.Follow(first, part.Bytes())
	}
	s.Session().Send(o, s.ep, t, nil, part)
}

// settled notes that a delivery is settled at this end.
func (s *Sender) settled(d *delivery) {
	if d.begun && !d.over {
		d.over = true
		s.stopAwaiting(d.posting)
		s.unsettled--
	}
}

// begin notes the first frame of a delivery.
func (s *Sender) begin(f *frame) {
	s.credit.DeliveryCount++
	s.begun++
	s.Counters.Deliveries++
	s.conn.LastDelivery = s.conn.Now
	if f.d == nil || f.d.settledEarly() {
		s.Counters.Presettled++
		s.ep.CountSettled(1)
		s.credit.SentSettled(1, s.conn.Now)
		s.id = s.Session().NextDelivery(nil)
		return
	}
	s.id = s.Session().NextDelivery((*sent)(f.d))
	s.unsettled++
	f.d.out, f.d.begun, f.d.sentAt = s.id, true, s.conn.Now
}

// Written implements transport.Sending.
func (s *Sender) Written(n int64) { s.departed(n) }

// departed takes n bytes off the queue. At the low mark the Receiver goes on.
func (s *Sender) departed(n int64) {
	r := s.relay
	if r.bytes.Credit(n) && r.held.Load() && r.held.CompareAndSwap(true, false) {
		s.tell(postRoom)
	}
}

// drop gives up what has not been sent.
func (s *Sender) drop() {
	s.chargeLeftovers(0)
	n := int64(0)
	for f := s.peek(); f != nil; f = s.peek() {
		if f.first && !s.cut && (f.d == nil || f.d.settledEarly()) {
			s.relay.countLost(1)
		}
		n += f.size() - int64(s.at)
		f.posting.fail(&s.end, "was not delivered before the link ended", s.cause.Err)
		s.advance(f)
	}
	if n > 0 {
		s.departed(n)
	}
}

// Gone implements transport.Link.
func (s *Sender) Gone(closed bool) {
	if s.ep == nil {
		return
	}
	if s.Far() || s.relay.request.FromRouter { // clients often leave without a close
		s.relay.countLost(s.credit.LostWith(s.conn))
	}
	if s.deadline.Stop(); s.relay.coordinator != nil {
		s.relay.coordinator.tickets.withdraw(s.conn)
	}
	s.losePostings()
	s.end.gone(closed)
	s.drop()
	s.conn.RoutedOut.Deliveries += s.Counters.Deliveries
	s.conn.RoutedOut.Bytes += s.Counters.Bytes
	s.retain(0, s.Counters.Deliveries)
	s.relay.request.Past.Egress.Add(s.Counters.Deliveries)
	s.Counters = links.Counters{}
}

// Undelivered is the number of frames that wait to be sent.
func (s *Sender) Undelivered() int64 { return int64(len(s.taken) - s.next) }

// Outgoing is the number of bytes that wait in the relay, with what frames count besides.
func (s *Sender) Outgoing() int64 { return s.relay.bytes.Used() }

package relay

import (
	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router/forward"
)

// A Receiver is the end of a relay on which the peer sends.
type Receiver struct {
	end
	incoming // credit.go

	backlog transport.Backlog[frame] // stage one

	batch    []frame   // taken out of stage one, and not queued yet
	deferred bool      // EndBatch will be called
	current  *delivery // to which the next frame belongs; nil if that is settled
	inside   bool      // between the first frame of a delivery and its last
	refusing bool      // what comes belongs to a delivery that cannot go on
	posting  *posting  // to which the next frame that arrives belongs; nil for none
	length   int64     // bytes of the delivery that have come
	cork     cork
	check    userCheck

	lastTransfer int64 // by clock.Now
	unsettled    int64 // deliveries
	weighed      int64 // of them, those that count as memory of the connection
	Counters     links.Counters
	balance      links.RoutedBalance
	used         bool // a message has come
}

var _ interface {
	Link
	transport.Receiving
	transport.Initiated
	transport.Detached
	transport.Relieved
	transport.Waiting
	transport.DrainOrdered
} = (*Receiver)(nil)

// Begin has the link grant what the receiver wants. It is called when both ends are attached.
func (r *Receiver) Begin() { r.refill() }

// Answered implements transport.Initiated.
func (r *Receiver) Answered(a *frames.Attach) {
	r.begin(a)
	r.joins(a)
	r.refill()
}

// HandlePost implements transport.PostHandler.
func (r *Receiver) HandlePost(p *transport.Post) {
	switch p.Kind {
	case postRoom:
		r.resume()
	case postCredit:
		r.wanted(p)
	case postEnded:
		r.dropWaiting()
		if c := r.relay.coordinator; c != nil {
			c.lost()
		}
		r.follow()
	default:
		r.heard(p.Kind)
	}
}

// Transfer implements transport.Receiving. The frame goes into the queue, unless that is full.
func (r *Receiver) Transfer(t *frames.Transfer, payload buffers.Slice) error {
	f := frame{Transfer: *t, first: r.ep.FirstTransfer(), payload: payload}
	r.lastTransfer = r.conn.Now
	if f.first && !r.credit.Arrive() {
		if !r.Far() {
			return r.reject(&f, amqp.Errorf(amqp.CondTransferLimitExceeded, "delivery %d was sent without credit", t.DeliveryID))
		}
		// RabbitMQ 3.10 adds credits up that it gets before it has sent anything. What comes
		// too early waits here for the credit of the receiver.
		r.credit.Overdraw()
	}
	r.credit.TimeArrival(r.conn)
	if c := r.relay.coordinator; c != nil {
		if whole, err := c.assemble(&f); err != nil {
			r.cause.Err = err
			return &transport.LinkError{Wire: err}
		} else if !whole || c.postpones(f) {
			return nil
		}
	}
	return r.take(f)
}

// take handles a frame that has arrived within the credit.
func (r *Receiver) take(f frame) error {
	if f.first {
		r.admit(&f)
	}
	if r.refusing {
		f.payload.Release()
		r.Session().Pulled(1)
		r.deferBatch() // its credit is free again
		return nil
	}
	if !f.first && r.changesTransaction(r.posting, f.State) {
		return r.reject(&f, amqp.Errorf(amqp.CondIllegalState, "delivery %d names a transaction that its first transfer did not name", f.DeliveryID))
	}
	if !f.first {
		if refusal := r.checkUser(&f); refusal != nil { // the end of the link aborts what has gone on
			return r.reject(&f, refusal)
		}
	}
	if r.posting != nil {
		f.State = r.posting.txn.toBroker(f.State)
	}
	r.length += int64(f.payload.Len())
	if err := r.relay.request.Budgets.Oversize(r.length); err != nil && !r.Far() && f.request == nil {
		f.payload.Release()
		r.Session().Pulled(1)
		r.cause.Err = amqp.Errorf(amqp.CondMessageSizeExceeded, "%s", links.TooLarge)
		return err
	}
	if f.Aborted { // its payload means nothing (§2.7.5), and is not to be cut
		f.payload = f.payload.Part(0, 0)
		r.posting.fail(&r.end, "was aborted", nil)
	}
	if f.posting = r.posting; f.last() {
		r.posting = nil
	}
	if r.backlog.Len() > 0 || r.full() {
		f.compacted()
		r.backlog.Push(r.ep, f)
		return nil
	}
	r.pull(f)
	return nil
}

// admit decides whether the delivery that begins with f goes on. It refuses those for which the next
// hop may end the connection, with the links of all others.
func (r *Receiver) admit(f *frame) {
	var refusal *amqp.Error
	switch c := r.relay.coordinator; {
	case f.CutDeliveryTag:
		refusal = amqp.Errorf(amqp.CondInvalidField, "the delivery-tag must have at most %d bytes", frames.MaxDeliveryTag)
		r.reportRejection(refusal)
		r.failTransaction(f, refusal)
	case c != nil:
		refusal = c.admit(f)
		r.reportRejection(refusal)
	default:
		r.beginUserCheck()
		refusal = r.checkUser(f)
		if refusal == nil {
			refusal = r.enlist(f)
			r.reportRejection(refusal)
		} else {
			r.failTransaction(f, refusal)
		}
	}
	if refusal != nil {
		r.writeLog(r.logEntry(f), links.FateRejected.Result(), refusal.Error())
	}
	switch r.refusing = refusal != nil; {
	case !r.refusing:
		r.arrived++
		r.length = 0
	case f.Settled:
		r.relay.countLost(1)
	default:
		r.enterBalance()
		r.balance.End(links.FateRejected)
		r.Session().Dispose(amqp.RoleReceiver, f.DeliveryID, 1, true, messaging.Rejected(refusal))
	}
}

// reportRejection tells the connection's owner of a rejected message, unless err is nil. The Guard reports its own.
func (r *Receiver) reportRejection(err *amqp.Error) {
	if err == nil {
		return
	}
	refusal := transport.Refusal{Err: err, Messages: 1, Link: r}
	if r.relay.coordinator != nil {
		refusal.To = "$coordinator"
	}
	r.conn.ReportRefusal(refusal)
}

// reject drops a frame that ends the link, and returns the error for that.
func (r *Receiver) reject(f *frame, err *amqp.Error) error {
	r.failTransaction(f, err)
	f.payload.Release()
	r.Session().Pulled(1)
	r.cause.Err = err
	return &transport.LinkError{Wire: err}
}

// full tells whether the queue takes nothing now. If so, the link hears when it does.
func (r *Receiver) full() bool {
	if !r.relay.bytes.Over() {
		return false
	}
	r.relay.held.Store(true) // whoever takes bytes off after this tells the link
	return r.relay.bytes.Over()
}

// resume takes frames out of stage one, as far as the queue has room.
func (r *Receiver) resume() {
	if r.state == ended {
		return
	}
	for r.backlog.Len() > 0 && !r.full() {
		r.pull(r.backlog.Pop(r.ep))
	}
	r.EndBatch()
}

// dropWaiting gives up what waits in stage one.
func (r *Receiver) dropWaiting() {
	r.backlog.Drop(r.ep, func(f frame) {
		f.payload.Release()
		f.posting.fail(&r.end, "was lost with the link", r.other.err)
	})
}

// SettledWaiting implements transport.Waiting.
func (r *Receiver) SettledWaiting(first, last amqp.DeliveryNumber) {
	for i := range r.backlog.Frames() {
		if f := &r.backlog.Frames()[i]; f.request == nil && !f.DeliveryID.Less(first) && !last.Less(f.DeliveryID) {
			f.Settled, f.HasSettled = true, true
		}
	}
}

// pull takes a frame out of stage one.
func (r *Receiver) pull(f frame) {
	r.Session().Pulled(1)
	if f.first {
		r.Counters.Deliveries++
		r.enterBalance()
		r.Conn().LastDelivery = r.Conn().Now
		r.current = nil
		if f.Settled {
			r.Counters.Presettled++
			r.ep.CountSettled(1)
			r.writeLog(r.logEntry(&f), links.ResultUnknown, "a link route does not follow pre-settled messages")
		} else if !f.Aborted {
			r.current = &delivery{relay: r.relay, in: f.DeliveryID, arrived: r.Conn().Now, posting: f.posting, request: f.request}
			r.current.fate, r.current.logged = links.FatePresettled, r.logEntry(&f)
			if r.Far() {
				r.current.count = deliveryCount(f.payload.Bytes())
			}
			if f.request != nil {
				f.request.d = r.current
			}
			r.Session().Received(f.DeliveryID, (*received)(r.current))
			r.unsettled++
		}
	}
	f.d = r.current
	if f.d == nil {
		r.countSettled(&f)
	} else if f.Settled || f.Aborted {
		if f.Aborted {
			f.d.fate = links.FateDropped
		}
		r.Session().Unsettle(f.DeliveryID)
		r.settled(f.d)
	}
	n := f.payload.Len()
	r.Counters.Bytes += uint64(n)
	r.inside = !f.last()
	r.measure(int64(n), f.last())
	r.queue(f)
}

// queue has a frame queued at the end of the batch.
func (r *Receiver) queue(f frame) {
	r.relay.bytes.Charge(f.size())
	r.batch = append(r.batch, f)
	r.deferBatch()
}

// settled notes that a delivery is settled at this end.
func (r *Receiver) settled(d *delivery) {
	if !d.done {
		d.done = true
		r.balance.End(d.fate)
		r.logEnd(d)
		r.unsettled--
		if r.state == joined {
			r.deferBatch() // which grants more, if that was what was missing
		}
	}
}

func (r *Receiver) deferBatch() {
	if !r.deferred {
		r.deferred = true
		r.Conn().Defer(r)
	}
}

// EndBatch implements transport.Batcher: what has come with one read is queued.
func (r *Receiver) EndBatch() {
	r.deferred = false
	if len(r.batch) > 0 {
		r.relay.mu.Lock()
		first := len(r.relay.queue) == 0
		if r.relay.stuck {
			compact(r.batch)
		}
		r.relay.queue = append(r.relay.queue, r.batch...)
		r.relay.mu.Unlock()
		r.announce(first)
		clear(r.batch)
		r.batch = r.batch[:0]
	}
	r.refill()
}

// Gone implements transport.Link. What has come before goes on; a message that is incomplete
// is aborted.
func (r *Receiver) Gone(closed bool) {
	defer r.retire()
	defer r.endPacing()
	defer r.uncork()
	r.relay.leftovers.retry.Stop()
	r.keepHead(nil)
	incomplete := r.posting
	r.posting = nil
	incomplete.fail(&r.end, "was incomplete when the link ended", r.cause.Err)
	if c := r.relay.coordinator; c != nil {
		c.resume()
		r.conn.Defer(c)
	}
	if r.ep == nil || r.state == ended {
		r.end.gone(closed)
		return
	}
	for r.backlog.Len() > 0 {
		r.pull(r.backlog.Pop(r.ep))
	}
	if r.inside {
		r.inside = false
		r.queue(frame{Transfer: frames.Transfer{Aborted: true}, d: r.current, posting: incomplete})
	}
	r.EndBatch()
	r.end.gone(closed)
}

// retire keeps what the link has counted.
func (r *Receiver) retire() {
	r.balance.Close()
	r.weigh()
	c, past := &r.Counters, r.relay.request.Past
	r.conn.RoutedIn.Deliveries += c.Deliveries
	r.conn.RoutedIn.Bytes += c.Bytes
	r.retain(c.Deliveries, 0)
	past.Ingress.Add(c.Deliveries)
	past.Count(forward.Presettled, c.Presettled)
	past.Count(forward.Accepted, c.Accepted)
	past.Count(forward.Rejected, c.Rejected)
	past.Count(forward.Released, c.Released)
	past.Count(forward.Modified, c.Modified)
	past.Count(forward.Delayed, c.Delayed)
	past.Count(forward.VeryDelayed, c.VeryDelayed)
	*c = links.Counters{}
}

// Unsettled is the number of deliveries that are not settled.
func (r *Receiver) Unsettled() int64 { return r.unsettled }

// Waiting is the number of bytes in stage one.
func (r *Receiver) Waiting() int64 { return r.backlog.Bytes() }

// Held tells whether frames wait in stage one.
func (r *Receiver) Held() bool { return r.backlog.Len() > 0 }

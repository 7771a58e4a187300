package links

import (
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/buffers"
)

// A journal lets a Sender that many clients share outlive its link to a broker. RabbitMQ refuses a
// message by ending the link or session, without saying which message it means, and drops the
// outcomes of the others.
//
// So every message is sent unsettled, and its bytes are recorded until its outcome arrives. After a
// refusal the link is reattached (broker_reattach.go) and the records are resent one at a time. The one
// that ends the link while it is alone on it is rejected with the broker's error.
//
// A resent message that the broker had stored already is a duplicate. To avoid that, a message that
// is likely to be refused (broker_suspects.go) waits for the outcomes of those before it.
//
// A journal is guarded by the lock of the connection.
type journal struct {
	s        *Sender
	reattach func(transport.CloseCause) bool
	state    journalState
	failures int   // links that have ended since the last outcome
	since    int64 // when the link was answered, or the last one ended

	records    map[*Copy]*record
	serial     uint64
	bytes      int
	resend     []*record // those not yet written to this link, in order
	solo       *record   // is alone on the link on purpose
	next       traits    // of the message that was admitted last
	nextSolo   bool      // that message goes alone
	rejected   *traits   // of the message with the last outcome, if the broker did not take it
	rejectedAt int64     // when that was
	progressAt int64     // the last outcome, or the first transfer after there was none to wait for
	blocked    bool      // an outcome has to wake the link

	window buffers.Window // of recorded bytes
	growth int64          // by how much it exceeds maxJournalBytes

	suspects
	timer *time.Timer
}

// A record is a message that has been begun, and has no outcome.
type record struct {
	traits
	c         *Copy
	serial    uint64
	begunAt   int64
	size      int      // bytes written so far
	blocks    [][]byte // those bytes; all but the last have recordBlock of them
	resent    int      // how many of them this link has had
	truncated bool     // it is too large to record, and cannot be resent
}

const (
	// At maxJournalBytes, which one frame may exceed, or at maxRecords, the link waits for outcomes.
	// Both grow for a distant broker.
	maxJournalBytes = 1 << 20
	maxRecords      = 4096
	// A message that takes longTrips round trips earns no growth: waiting one more costs it little.
	longTrips = 8
	// recordBlock keeps a large record from being copied as it grows.
	recordBlock = 64 << 10
	// outcomeTimeout ends every wait for outcomes: a container that is no broker may settle late.
	// Messages that find the journal full after that are not recorded.
	outcomeTimeout = int64(2 * time.Second)
)

func (j *journal) full() bool {
	return j.bytes >= maxJournalBytes+int(j.growth) || len(j.records) >= maxRecords+int(j.growth/deliveryBytes) ||
		j.bytes >= maxJournalBytes/16 && j.s.conn.Config().Holder.Tight()
}

// inFlight is the number of records that this link has had.
func (j *journal) inFlight() int { return len(j.records) - len(j.resend) }

// backlog is the number of messages that wait outside of the Sender's queue.
func (j *journal) backlog() int {
	if j == nil {
		return 0
	}
	return len(j.resend) + len(j.deferred)
}

// awaitOutcomes reports whether the link has to wait because more than n messages are in flight.
func (j *journal) awaitOutcomes(n int) bool {
	j.blocked = j.inFlight() > n && j.wakeAt(j.progressAt+outcomeTimeout)
	return j.blocked
}

// wakeAt has the link woken at a time, or reports false if that has passed.
func (j *journal) wakeAt(at int64) bool {
	switch wait := time.Duration(at - clock.Now()); {
	case wait <= 0:
		return false
	case j.timer == nil:
		j.timer = time.AfterFunc(wait, func() { j.s.Wake(nil) })
	default:
		j.timer.Reset(wait)
	}
	return true
}

// admit reports whether a message may begin now.
func (j *journal) admit(t traits, solo bool) bool {
	if (solo || !j.proven(t.shape) || j.solo != nil) && j.awaitOutcomes(0) {
		return false
	}
	if j.inFlight() == 0 {
		j.progressAt = clock.Now()
	}
	j.next, j.nextSolo, j.solo = t, solo && j.inFlight() == 0, nil
	return true
}

// pop is Sender.pop, for the messages that may begin now.
func (j *journal) pop() *Copy {
	s := j.s
	j.growth = j.window.Size(s.conn.Now, maxJournalBytes) - maxJournalBytes
	for s.credit.Left() > 0 && (!j.full() || !j.awaitOutcomes(0)) {
		if j.trialDue() {
			if !j.admit(j.deferred[0].traits, true) {
				break
			}
			if c := j.popDeferred(); s.usable(c) {
				return c
			}
			continue
		}
		c := s.pop()
		if c == nil && len(j.deferred) > 0 && clock.Now()-j.takenAt > maxTrialPause {
			j.trialAt = 0 // nobody else uses the link
			continue
		}
		if c == nil {
			break
		}
		t := traitsOf(c.d)
		suspect := j.suspect(t)
		if suspect != nil && c.d.Complete() {
			j.postpone(c, t, suspect)
			continue
		}
		if suspect != nil && suspect.deferred > 0 {
			j.trialAt = 0 // it must not overtake them
			s.unpop(item{c: c})
			continue
		}
		if j.admit(t, suspect != nil) {
			return c
		}
		s.unpop(item{c: c})
		break
	}
	s.take()
	s.compact()
	return nil
}

// unpop puts unsent copies at the front of the queue.
func (s *Sender) unpop(items ...item) {
	if len(items) > s.next {
		s.taken = slices.Insert(s.taken, s.next, items...)
		return
	}
	s.next -= len(items)
	copy(s.taken[s.next:], items)
}

// catchUp comes before each frame of the Sender. It resends a frame and returns its size, or
// reports whether the Sender has to wait.
func (j *journal) catchUp(o *transport.Output) (n int, wait bool) {
	if j.state == journalRetiring {
		return 0, true
	}
	if len(j.resend) > 0 && !j.s.aborts {
		n = j.resendFrame(o, j.resend[0])
		return n, n == 0
	}
	// A message that outgrows the journal goes on alone, so that no other can cost it the link.
	if r := j.records[j.s.current]; r != nil && !r.truncated && j.full() {
		if j.awaitOutcomes(1) {
			return 0, true
		}
		j.truncate(r)
		if j.inFlight() == 1 {
			j.solo = r
		}
	}
	return 0, false
}

func (j *journal) resending(r *record) bool { return len(j.resend) > 0 && j.resend[0] == r }

// resendFrame writes the next frame of r. It returns 0 if that has to wait.
func (j *journal) resendFrame(o *transport.Output, r *record) int {
	s, c := j.s, r.c
	t := &o.Scratch
	*t = frames.Transfer{Handle: uint32(s.ep.Handle()), HasSettled: true, More: true}
	if r.resent == 0 {
		if s.credit.Left() == 0 || !j.admit(r.traits, j.state == journalIsolating || j.suspect(r.traits) != nil) {
			return 0
		}
		if j.nextSolo {
			j.solo = r
		}
		c.id = s.Session().NextDelivery(c)
		s.credit.DeliveryCount++
		s.carried++
		t.HasDeliveryID, t.DeliveryID = true, c.id
		t.HasDeliveryTag, t.DeliveryTag = true, s.tags.next(1)
		t.HasMessageFormat, t.MessageFormat = true, c.d.format
	}
	var rest []byte
	if r.resent < r.size {
		rest = r.blocks[r.resent/recordBlock][r.resent%recordBlock:]
	}
	n := min(len(rest), s.Session().Room(t), mostInTurn)
	t.More = r.resent+n < r.size || c == s.current
	s.Session().Send(o, s.ep, t, rest[:n])
	if r.resent += n; r.resent == r.size {
		j.resend[0] = nil
		j.resend = j.resend[1:]
		s.grant() // a flow between its frames has counted it twice
	}
	return n + 1
}

// record notes a frame that the Sender writes.
func (j *journal) record(c *Copy, t *frames.Transfer, prefix, payload []byte) {
	r := j.records[c]
	if t.HasDeliveryID && !t.Settled && !j.full() {
		j.serial++
		r = &record{traits: j.next, c: c, serial: j.serial, begunAt: j.s.conn.Now}
		if j.records[c] = r; j.nextSolo {
			j.solo = r
		}
	}
	if r == nil {
		return
	}
	if r == j.solo {
		j.progressAt = clock.Now()
	}
	n := len(prefix) + len(payload)
	if r.size += n; !r.truncated {
		r.append(prefix)
		r.append(payload)
		j.charge(n)
	}
}

func (r *record) append(b []byte) {
	for len(b) > 0 {
		if n := len(r.blocks); n == 0 {
			r.blocks = append(r.blocks, nil)
		} else if len(r.blocks[n-1]) == recordBlock {
			r.blocks = append(r.blocks, make([]byte, 0, recordBlock))
		}
		last := &r.blocks[len(r.blocks)-1]
		n := min(len(b), recordBlock-len(*last))
		*last, b = append(*last, b[:n]...), b[n:]
	}
}

// truncate frees the bytes of r.
func (j *journal) truncate(r *record) {
	if !r.truncated {
		j.charge(-r.size)
		r.blocks, r.truncated = nil, true
	}
}

func (j *journal) charge(n int) {
	j.bytes += n
	j.window.Hold(int64(j.bytes - maxJournalBytes))
	j.s.conn.Config().Holder.Charge(int64(n))
}

// disposed notes what the broker says of c.
func (j *journal) disposed(c *Copy, p *transport.Disposition) {
	r := j.records[c]
	if r == nil || !p.Settled && (!p.State.IsTerminal() || j.resending(r)) {
		return
	}
	j.failures, j.rejected, j.progressAt = 0, nil, clock.Now()
	j.forget(c)
	if p.State.Kind == messaging.StateRejected || p.State.Kind == messaging.StateReleased {
		j.rejected, j.rejectedAt = &r.traits, j.progressAt
	} else {
		j.acquit(r.traits)
		j.tune(r)
	}
}

// tune counts a message that the broker has taken.
func (j *journal) tune(r *record) {
	c := j.s.conn
	c.SampleRTT(c.Now - r.begunAt)
	if j.s.tuneBytes && c.Now-r.begunAt < longTrips*c.RTT() {
		j.window.Pass(c.Now, c.RTT(), int64(max(r.size, deliveryBytes)), buffers.WindowBounds{Min: maxJournalBytes, Pool: c.Holder().Pool()})
		j.growth = j.window.Size(c.Now, maxJournalBytes) - maxJournalBytes
	}
}

// forget drops the record of c, if there is one.
func (j *journal) forget(c *Copy) {
	r, s := j.records[c], j.s
	if r == nil {
		return
	}
	delete(j.records, c)
	j.truncate(r)
	if j.resending(r) {
		j.resend = j.resend[1:]
		s.aborts, j.blocked = c != s.current, true
	}
	if j.solo == r {
		j.solo = nil
	}
	if j.state == journalIsolating && len(j.resend) == 0 {
		j.step(journalResent)
	}
	if j.blocked {
		j.blocked = false
		s.Wake(s.conn)
	}
}

// grant tells the address how far the receiver's credit reaches. Messages to be resent need some of
// it, and deferred ones leave theirs to others.
func (s *Sender) grant() {
	limit := s.credit.Limit - s.carried - amqp.SequenceNo(s.BurstCredit())
	if j := s.journal; j != nil {
		limit += amqp.SequenceNo(len(j.deferred) - len(j.resend))
	}
	s.outlet.to.Grant(s.Conn(), limit)
}

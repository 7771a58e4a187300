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

// A journal lets a Sender (an outgoing link) that many clients share survive the end of its AMQP link to a broker. RabbitMQ
// refuses a message by ending the link or the session. It does not say which message it refused, and it drops the outcomes
// of the other messages in flight, so one bad message would make the messages of other clients fail.
//
// A Sender with a journal therefore sends messages unsettled, and records the bytes of each until its outcome arrives. The
// journal is bounded: a message that outgrows it, or that still finds it full after outcomeTimeout, cannot be resent. After
// a refusal the link is reattached (broker_reattach.go), and the records are resent one at a time. A message that ends the
// link while it is "solo", the only message in flight, is rejected with the broker's error.
//
// Resending a message that the broker had already stored creates a duplicate. To avoid that, a message that is likely to be
// refused is not sent until all earlier messages have their outcomes, or outcomeTimeout has passed without progress. A
// message is judged by its traits: its incoming link, and its shape, a hash of the features that brokers check. A message
// that has a trait in common with a refused one is a suspect, and is deferred until its trial, in which it is sent solo
// (broker_suspects.go).
//
// A journal is guarded by the lock of the Sender's connection. Its times are clock.Now values, in nanoseconds.
type journal struct {
	s        *Sender
	reattach func(transport.CloseCause) bool // attaches a replacement link; the argument of Sender.Persist
	state    journalState
	failures int   // number of links that have ended in a row since the last outcome
	since    int64 // when the broker answered the attach, or when the last link ended

	records    map[*Copy]*record // the recorded messages, by their outgoing delivery
	serial     uint64            // serial number of the newest record
	bytes      int               // bytes stored in all records, charged to the connection
	resend     []*record         // records that have not been written completely to the current link, oldest first
	solo       *record           // the message that is deliberately alone in flight, or nil
	next       traits            // traits of the message that was admitted last
	nextSolo   bool              // the message that was admitted last is sent solo
	rejected   *traits           // traits of the message with the latest outcome, if that was rejected or released
	rejectedAt int64             // when that outcome arrived
	progressAt int64             // start of outcomeTimeout: the last outcome, solo frame, or admission to an idle link
	blocked    bool              // the link is waiting for outcomes, so the next one must wake it

	window buffers.Window // limit on recorded bytes, which grows with the bandwidth-delay product
	growth int64          // bytes by which the window exceeds maxJournalBytes

	suspects
	timer *time.Timer // wakes the link at the time last given to wakeAt; nil until it is needed
}

// A record holds a message whose first frame has been sent and whose outcome has not arrived.
type record struct {
	traits
	c         *Copy
	serial    uint64   // position in the order of sending
	begunAt   int64    // when the first frame was written
	size      int      // payload bytes written so far, not counting resends
	blocks    [][]byte // a copy of the payload; every block but the last has recordBlock bytes
	resent    int      // payload bytes resent on the current link
	truncated bool     // the blocks have been freed, so the message cannot be resent
}

const (
	// The link waits for outcomes when the journal holds maxJournalBytes, which one frame may exceed, or maxRecords
	// messages. Both limits grow for a distant broker.
	maxJournalBytes = 1 << 20
	maxRecords      = 4096
	// A message whose outcome takes longMessageRTTs round-trip times or more does not grow the window, because waiting for
	// one more round trip costs it little.
	longMessageRTTs = 8
	// recordBlock is the block size of a record, in bytes. Blocks keep a large record from being copied as it grows.
	recordBlock = 64 << 10
	// outcomeTimeout limits every wait for outcomes, because a peer that is not a broker may settle late. Messages that
	// still find the journal full after this time are sent without being recorded.
	outcomeTimeout = int64(2 * time.Second)
)

// full reports whether the journal has reached its limit of bytes or records. The byte limit is a sixteenth of
// maxJournalBytes while the connection is short of memory.
func (j *journal) full() bool {
	atLimit := j.bytes >= maxJournalBytes+int(j.growth) || len(j.records) >= maxRecords+int(j.growth/deliveryBytes)
	return atLimit || (j.bytes >= maxJournalBytes/16 && j.s.conn.Config().Holder.Tight())
}

// inFlight returns the number of recorded messages that have been sent on the current link.
func (j *journal) inFlight() int { return len(j.records) - len(j.resend) }

// backlog returns the number of messages that wait in the journal instead of the Sender's queue, to be resent or as deferred
// suspects. The journal may be nil.
func (j *journal) backlog() int {
	if j == nil {
		return 0
	}
	return len(j.resend) + len(j.deferred)
}

// awaitOutcomes reports whether the link has to wait because more than n messages are in flight. If so, the link is woken by
// the next outcome or by the timer. The result is false once outcomeTimeout has passed without progress.
func (j *journal) awaitOutcomes(n int) bool {
	j.blocked = j.inFlight() > n && j.wakeAt(j.progressAt+outcomeTimeout)
	return j.blocked
}

// wakeAt sets the timer to wake the link at the given time, replacing any earlier setting. It returns false, and does
// nothing, if that time has passed.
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

// admit reports whether a message with the traits t may begin now, and if so remembers t for its record. The message has to
// wait for all outstanding outcomes if it is to be sent solo, if the broker has not yet taken a message of its shape, or if
// a solo message is in flight.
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

// pop replaces Sender.pop for a link with a journal. It returns the next message that may begin now, or nil. That is a
// deferred suspect whose trial is due, or else the next message in the Sender's queue. Complete suspects in the queue are
// deferred; an incomplete suspect is sent solo.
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
			j.trialAt = 0 // no other messages are using the link, so the next trial need not wait
			continue
		}
		if c == nil {
			break
		}
		t := traitsOf(c.d)
		suspect := j.suspicionOf(t)
		if suspect != nil && c.d.Complete() {
			j.postpone(c, t, suspect)
			continue
		}
		if suspect != nil && suspect.deferred > 0 {
			j.trialAt = 0 // try the deferred messages first, since this one must not overtake them
			s.unpop(queuedCopy{c: c})
			continue
		}
		if j.admit(t, suspect != nil) {
			return c
		}
		s.unpop(queuedCopy{c: c})
		break
	}
	s.take()
	s.compact()
	return nil
}

// unpop puts unsent copies back at the front of the Sender's queue.
func (s *Sender) unpop(items ...queuedCopy) {
	if len(items) > s.next {
		s.taken = slices.Insert(s.taken, s.next, items...)
		return
	}
	s.next -= len(items)
	copy(s.taken[s.next:], items)
}

// catchUp is called before each frame that the Sender writes. If a record is waiting to be resent, catchUp writes its next
// frame and returns a positive n, the amount to subtract from the link's turn. If wait is true, the Sender must write
// nothing until it is woken.
func (j *journal) catchUp(o *transport.Output) (n int, wait bool) {
	if j.state == journalRetiring {
		return 0, true
	}
	if len(j.resend) > 0 && !j.s.aborts {
		n = j.resendFrame(o, j.resend[0])
		return n, n == 0
	}
	// A message that outgrows the journal loses its record's bytes and cannot be resent. It therefore continues only when it
	// is alone in flight, or after outcomeTimeout, so that the refusal of another message does not end the link under it.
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

// resending reports whether r is the record that is being resent, or is next to be.
func (j *journal) resending(r *record) bool { return len(j.resend) > 0 && j.resend[0] == r }

// resendFrame writes the next frame of r, and returns the size of its payload plus one. It returns 0 if the message cannot
// begin yet, because there is no credit or admit refuses it.
func (j *journal) resendFrame(o *transport.Output, r *record) int {
	s := j.s
	c := r.c
	t := &o.Scratch
	*t = frames.Transfer{Handle: uint32(s.ep.Handle()), HasSettled: true, More: true}
	if r.resent == 0 {
		if s.credit.Left() == 0 || !j.admit(r.traits, j.state == journalIsolating || j.suspicionOf(r.traits) != nil) {
			return 0
		}
		if j.nextSolo {
			j.solo = r
		}
		c.id = s.Session().NextDelivery(c)
		s.credit.DeliveryCount++
		s.carried++
		t.HasDeliveryID = true
		t.DeliveryID = c.id
		t.HasDeliveryTag, t.DeliveryTag = true, s.tags.next(1)
		t.HasMessageFormat = true
		t.MessageFormat = c.d.format
	}
	var rest []byte
	if r.resent < r.size {
		rest = r.blocks[r.resent/recordBlock][r.resent%recordBlock:]
	}
	n := min(len(rest), s.Session().Room(t), mostInTurn)
	t.More = r.resent+n < r.size || c == s.current
	s.Session().Send(o, s.ep, t, rest[:n])
	r.resent += n
	if r.resent == r.size {
		j.resend[0] = nil
		j.resend = j.resend[1:]
		s.grant() // a flow between the frames has counted the message twice, in s.carried and in j.resend
	}
	return n + 1
}

// record stores the payload of a frame that the Sender is writing for c. The first frame of an unsettled message creates the
// record, unless the journal is full.
func (j *journal) record(c *Copy, t *frames.Transfer, prefix, payload []byte) {
	r := j.records[c]
	if t.HasDeliveryID && !t.Settled && !j.full() {
		j.serial++
		r = &record{traits: j.next, c: c, serial: j.serial, begunAt: j.s.conn.Now}
		j.records[c] = r
		if j.nextSolo {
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
	r.size += n
	if !r.truncated {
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

// truncate frees the stored bytes of r, after which r cannot be resent.
func (j *journal) truncate(r *record) {
	if !r.truncated {
		j.charge(-r.size)
		r.blocks = nil
		r.truncated = true
	}
}

// charge adds n, which may be negative, to the stored bytes and to the memory that is charged to the connection.
func (j *journal) charge(n int) {
	j.bytes += n
	j.window.Hold(int64(j.bytes - maxJournalBytes))
	j.s.conn.Config().Holder.Charge(int64(n))
}

// disposed handles a disposition of the broker for c. If it settles the delivery or has a terminal outcome, the record is
// dropped; an unsettled outcome is ignored while the message is still being resent. Every result other than rejected and
// released counts as taken by the broker.
func (j *journal) disposed(c *Copy, p *transport.Disposition) {
	r := j.records[c]
	if r == nil {
		return
	}
	if final := p.Settled || (p.State.IsTerminal() && !j.resending(r)); !final {
		return
	}
	j.failures, j.rejected, j.progressAt = 0, nil, clock.Now()
	j.forget(c)
	if p.State.Kind == messaging.StateRejected || p.State.Kind == messaging.StateReleased {
		j.rejected = &r.traits
		j.rejectedAt = j.progressAt
	} else {
		j.noteTaken(r.traits)
		j.tuneWindow(r)
	}
}

// tuneWindow uses a message that the broker has taken as a sample of the round-trip time and of the throughput, by which the
// window grows.
func (j *journal) tuneWindow(r *record) {
	c := j.s.conn
	c.SampleRTT(c.Now - r.begunAt)
	if j.s.tuneBytes && c.Now-r.begunAt < longMessageRTTs*c.RTT() {
		j.window.Pass(c.Now, c.RTT(), int64(max(r.size, deliveryBytes)), buffers.WindowBounds{Min: maxJournalBytes, Pool: c.Holder().Pool()})
		j.growth = j.window.Size(c.Now, maxJournalBytes) - maxJournalBytes
	}
}

// forget drops the record of c, if there is one, and wakes the link if it was waiting for outcomes.
func (j *journal) forget(c *Copy) {
	r := j.records[c]
	s := j.s
	if r == nil {
		return
	}
	delete(j.records, c)
	j.truncate(r)
	if j.resending(r) {
		j.resend = j.resend[1:]
		s.aborts = c != s.current
		j.blocked = true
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

// grant reports the receiver's credit to the address, as the delivery-count up to which the address may bind messages. It is
// used for links with and without a journal. Messages that have to be resent need part of the credit, and deferred messages
// leave their credit to other messages.
func (s *Sender) grant() {
	limit := s.credit.Limit - s.carried - amqp.SequenceNo(s.BurstCredit())
	if j := s.journal; j != nil {
		limit += amqp.SequenceNo(len(j.deferred) - len(j.resend))
	}
	s.outlet.to.Grant(s.Conn(), limit)
}

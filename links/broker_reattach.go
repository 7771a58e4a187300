package links

import (
	"cmp"
	"maps"
	"slices"
	"time"

	"sluice/amqp"
	"sluice/amqp/clock"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// This file attaches a new AMQP link for a Sender (an outgoing link) that has a journal, when the broker ends the old one.
// The journal (broker_journal.go) keeps a record, a copy of the bytes, of each message without an outcome, as far as it has
// room, because RabbitMQ refuses a message by ending the link without naming the message.
//
// The Sender remains a destination of its address, and keeps its queue, while the link is replaced. If a message may have
// caused the end and it is not known which, the records are resent "solo" (one at a time) to find it. If the link ended for
// another reason, the recorded messages fail and are not resent, since the broker may have stored them.
//
// Everything here runs under the lock of the Sender's connection.

// A journalState says what the link of a Sender with a journal is doing.
type journalState uint8

const (
	journalOff         journalState = iota // no attach has been answered yet, or the Sender is gone
	journalSending                         // messages are sent as fast as credit allows
	journalReattaching                     // the attach of the replacement link has not been answered
	journalRetrying                        // as journalReattaching, and one of the records may have ended the last link
	journalIsolating                       // records are resent one at a time, to find the one that the broker refuses
	journalRetiring                        // the link is unusable, and is replaced once all outcomes have arrived
)

type journalEvent uint8

const (
	journalAnswered journalEvent = iota // the broker has answered the attach
	journalEnded                        // the link has ended, and no remaining record is suspected of causing that
	journalRefused                      // the link has ended, and one of the remaining records may be the cause
	journalResent                       // no record is left to resend
	journalAborted                      // a message was aborted, which the broker does not understand
	journalEvents
)

// journalStates is the transition table, indexed by state and event. A combination that is not listed leads to journalOff.
var journalStates = [...][journalEvents]journalState{
	journalOff:         {journalAnswered: journalSending},
	journalSending:     {journalEnded: journalReattaching, journalRefused: journalRetrying, journalAborted: journalRetiring},
	journalReattaching: {journalAnswered: journalSending},
	journalRetrying:    {journalAnswered: journalIsolating},
	journalIsolating:   {journalEnded: journalReattaching, journalRefused: journalRetrying, journalResent: journalSending, journalAborted: journalRetiring},
	journalRetiring:    {journalEnded: journalReattaching, journalRefused: journalRetrying},
}

func (j *journal) step(e journalEvent) { j.state = journalStates[j.state][e] }

const (
	// maxReattaches is the number of links in a row that are replaced although they have neither delivered an outcome nor
	// lasted for reattachTimeout.
	maxReattaches = 3
	// reattachTimeout is how long messages wait for the broker to answer the attach of a replacement link.
	reattachTimeout = int64(5 * time.Second)
)

// Persist gives the Sender a journal, so that it remains a destination and keeps its messages when the peer ends its link or
// session. It must be called before Bind. When the link ends, reattach is called under the lock of the connection. It either
// attaches the Sender to the same connection again, or returns false, in which case the Sender is gone.
func (s *Sender) Persist(reattach func(transport.CloseCause) bool) {
	s.journal = &journal{s: s, reattach: reattach, records: make(map[*Copy]*record)}
}

// answered handles the broker's answer to an attach, and reports whether the link replaces an earlier one. The journal may
// be nil.
func (j *journal) answered() (replaces bool) {
	if j == nil {
		return false
	}
	now := clock.Now()
	if replaces = j.state != journalOff; replaces {
		j.pauseTrials(now)
	}
	j.since = now
	j.step(journalAnswered)
	return replaces
}

// errAbortIgnored is the close cause of a link that the router detaches itself in the state journalRetiring.
var errAbortIgnored = amqp.Errorf(amqp.CondNotImplemented, "a message was aborted, which this broker does not support")

// expire detaches a retiring link once its outcomes have arrived or timed out, and a replacement link that the broker has
// not answered within reattachTimeout. It is called whenever the Sender is woken. The journal may be nil.
func (j *journal) expire() {
	switch {
	case j == nil:
	case j.state == journalRetiring && !j.awaitOutcomes(0):
		j.failures = 0
		j.s.watch.because(transport.CloseCause{Err: errAbortIgnored})
		j.s.ep.Detach(true, nil)
	case (j.state == journalReattaching || j.state == journalRetrying) && !j.wakeAt(j.since+reattachTimeout):
		err := amqp.Errorf(amqp.CondDetachForced, "the broker did not answer the attach within %v", time.Duration(reattachTimeout))
		j.s.watch.because(transport.CloseCause{Err: err})
		j.s.ep.Detach(true, nil)
	}
}

// mayBeRefusal reports whether a link that ended with err may have ended because the broker refused a message.
func mayBeRefusal(err *amqp.Error) bool {
	return err != nil && !slices.Contains([]amqp.Condition{
		amqp.CondDetachForced, amqp.CondResourceDeleted, amqp.CondStolen, amqp.CondLinkRedirect,
	}, err.Condition)
}

// survives handles the end of the link, and reports whether a replacement is being attached. It decides which records fail
// and which are resent. If it returns false, the journal has been closed.
func (j *journal) survives() bool {
	s, now := j.s, clock.Now()
	why := s.watch.cause
	j.withdraw()
	retired := why.Err == errAbortIgnored
	event := journalEnded
	reachable := (why.Remote || retired) && !s.conn.Ended() && !s.conn.Closing()
	switch solo := j.solo; {
	case !reachable || !mayBeRefusal(why.Err):
		j.failAll() // it is unknown whether the broker has the messages, so their senders decide about resending
	case retired:
	case j.rejected != nil && now-j.rejectedAt < outcomeTimeout:
		// The broker has just rejected or released a message, which is taken to be the cause and already has its outcome.
		j.noteRefused(*j.rejected, why.Err)
	case solo != nil:
		j.noteRefused(solo.traits, why.Err)
		j.fail(solo.c, why.Err)
		j.failures = 0
	default:
		event = journalRefused
	}
	for c, r := range j.records {
		r.resent = 0
		if r.truncated {
			j.fail(c, nil)
		}
	}
	if len(j.records) == 0 {
		event = journalEnded
	}
	if now-j.since >= reattachTimeout {
		j.failures = 0
	}
	j.failures++
	j.since = now
	j.solo = nil
	j.rejected = nil
	j.step(event)
	if j.state == journalOff || !reachable || j.failures > maxReattaches || !j.reattach(why) {
		j.close()
		return false
	}
	j.resend = j.sortedRecords()
	s.watch.because(transport.CloseCause{})
	s.carried -= s.credit.DeliveryCount - amqp.FirstSerial // the link's delivery-count restarts, but the address keeps counting
	s.credit.Begin(amqp.FirstSerial)
	s.grant()
	j.wakeAt(now + reattachTimeout)
	return true
}

// withdraw removes all deliveries of the ended link from its session's table of unsettled deliveries. Sent messages without
// a record fail. A current message whose first frame has not been written returns to the queue.
func (j *journal) withdraw() {
	s := j.s
	j.resend = nil
	j.blocked = false
	s.aborts = false
	s.Session().SentOn(s, func(_ amqp.DeliveryNumber, _ int, u transport.Unsettled) bool {
		if c := u.(*Copy); j.records[c] == nil {
			j.fail(c, nil)
		}
		return true
	})
	if c := s.current; c != nil && j.records[c] == nil {
		switch s.current = nil; c.state {
		case copyBound:
			s.unpop(queuedCopy{c: c})
		case copyCut:
			c.end(s.conn, linkGone, nil)
		default:
			c.Lost(c.id, 1)
		}
	}
}

// sortedRecords returns the records in the order in which they were first sent.
func (j *journal) sortedRecords() []*record {
	return slices.SortedFunc(maps.Values(j.records), func(a, b *record) int { return cmp.Compare(a.serial, b.serial) })
}

// fail ends a copy that withdraw has removed from the session. The message is rejected with err or, if err is nil, treated
// like any unsettled message whose link has ended (Copy.Lost).
func (j *journal) fail(c *Copy, err *amqp.Error) {
	if s := j.s; c == s.current {
		s.current = nil
		c.end(s.conn, linkGone, nil)
	}
	if err == nil {
		c.Lost(c.id, 1)
		return
	}
	outcome := messaging.Rejected(err)
	c.endWithOutcome(&outcome)
}

func (j *journal) failAll() {
	for _, r := range j.sortedRecords() {
		j.fail(r.c, nil)
	}
}

// close turns the journal off. It fails all records, and returns the deferred messages (which the journal has held back as
// likely to be refused) to the Sender's queue.
func (j *journal) close() {
	j.state = journalOff
	j.failAll()
	j.window.Close()
	j.requeue()
	if j.timer != nil {
		j.timer.Stop()
	}
}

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

// A journalState says what the link of a Sender with a journal is doing.
type journalState uint8

const (
	journalOff         journalState = iota // no link has been answered, or the Sender is gone
	journalSending                         // as fast as credit allows
	journalReattaching                     // the next link has not been answered
	journalRetrying                        // likewise, and one of the records has ended the last link
	journalIsolating                       // records are resent one at a time, to find that one
	journalRetiring                        // the link is of no use, and is replaced when all outcomes are there
)

type journalEvent uint8

const (
	journalAnswered journalEvent = iota // the broker has attached its end
	journalEnded                        // it has ended the link, and no record is to blame any more
	journalRefused                      // likewise, but one may be
	journalResent                       // no record is left to resend
	journalAborted                      // a message was aborted, which the broker does not understand
	journalEvents
)

// journalStates says what follows. All else leads to journalOff.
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
	// maxReattaches is how many links in a row are replaced that have neither brought an outcome nor
	// lasted for reattachTimeout.
	maxReattaches = 3
	// reattachTimeout is also how long messages wait for the broker to answer the next link.
	reattachTimeout = int64(5 * time.Second)
)

// Persist has the Sender, which must not be bound yet, stay a destination with all its messages when
// the peer ends its link or session. Reattach is called then, under the lock of the connection. It
// attaches the Sender to that connection again, or reports false, and the Sender is gone.
func (s *Sender) Persist(reattach func(transport.CloseCause) bool) {
	s.journal = &journal{s: s, reattach: reattach, records: make(map[*Copy]*record)}
}

// answered reports whether the link that the broker has answered replaces another.
func (j *journal) answered() (again bool) {
	if j == nil {
		return false
	}
	now := clock.Now()
	if again = j.state != journalOff; again {
		j.pauseTrials(now)
	}
	j.since = now
	j.step(journalAnswered)
	return again
}

var errAbortIgnored = amqp.Errorf(amqp.CondNotImplemented, "a message was aborted, which this broker does not support")

// expire detaches a link that has retired, or that the broker does not answer.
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

// refuses reports whether a message may be the reason why a link has ended.
func refuses(err *amqp.Error) bool {
	return err != nil && !slices.Contains([]amqp.Condition{
		amqp.CondDetachForced, amqp.CondResourceDeleted, amqp.CondStolen, amqp.CondLinkRedirect,
	}, err.Condition)
}

// survives is called when the link has ended. It reports whether another one takes its place.
func (j *journal) survives() bool {
	s, now := j.s, clock.Now()
	why := s.watch.cause
	j.withdraw()
	retired := why.Err == errAbortIgnored
	event, reachable := journalEnded, (why.Remote || retired) && !s.conn.Ended() && !s.conn.Closing()
	switch solo := j.solo; {
	case !reachable || !refuses(why.Err):
		j.failAll() // whether the broker has them is unknown, so their senders decide
	case retired:
	case j.rejected != nil && now-j.rejectedAt < outcomeTimeout:
		j.convict(*j.rejected, why.Err)
	case solo != nil:
		j.convict(solo.traits, why.Err)
		j.fail(solo.c, why.Err)
		j.failures = 0
	default:
		event = journalRefused
	}
	for c, r := range j.records {
		if r.resent = 0; r.truncated {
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
	j.since, j.solo, j.rejected = now, nil, nil
	if j.step(event); j.state == journalOff || !reachable || j.failures > maxReattaches || !j.reattach(why) {
		j.close()
		return false
	}
	j.resend = j.ordered()
	s.watch.because(transport.CloseCause{})
	s.carried -= s.credit.DeliveryCount - amqp.FirstSerial // the address goes on counting
	s.credit.Begin(amqp.FirstSerial)
	s.grant()
	j.wakeAt(now + reattachTimeout)
	return true
}

// withdraw takes all deliveries out of the session of a link that has ended. Those without a record fail.
func (j *journal) withdraw() {
	s := j.s
	j.resend, j.blocked, s.aborts = nil, false, false
	s.Session().SentOn(s, func(_ amqp.DeliveryNumber, _ int, u transport.Unsettled) bool {
		if c := u.(*Copy); j.records[c] == nil {
			j.fail(c, nil)
		}
		return true
	})
	if c := s.current; c != nil && j.records[c] == nil {
		switch s.current = nil; c.state {
		case copyBound:
			s.unpop(item{c: c})
		case copyCut:
			c.end(s.conn, linkGone, nil)
		default:
			c.Lost(c.id, 1)
		}
	}
}

// ordered returns the records in the order in which they were sent.
func (j *journal) ordered() []*record {
	return slices.SortedFunc(maps.Values(j.records), func(a, b *record) int { return cmp.Compare(a.serial, b.serial) })
}

// fail ends a withdrawn copy: rejected with err, or without one as lost with its receiver.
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
	c.settle(&outcome)
}

func (j *journal) failAll() {
	for _, r := range j.ordered() {
		j.fail(r.c, nil)
	}
}

// close leaves nothing but the Sender's queue.
func (j *journal) close() {
	j.state = journalOff
	j.failAll()
	j.window.Close()
	j.requeue()
	if j.timer != nil {
		j.timer.Stop()
	}
}

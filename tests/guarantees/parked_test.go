package guarantees

import (
	"fmt"
	"testing"
	"time"

	"sluice/amqp"
	"sluice/amqp/encoding"
	"sluice/amqp/messaging"
	"sluice/tests/harness/bubble"
	"sluice/tests/raw"
)

// This file tests that the messages which wait for an absent receiver do not block their sender's other messages.

// guestPatience is how long an anonymous sender's messages wait after a receiver has left.
const guestPatience = time.Minute

func TestParked_AbsentSubscriberBlocksNoStranger(t *testing.T) {
	const n = 1000
	onRouterPaths(t, nil, func(r *run) {
		r.member(r.far, exclusiveRow.attach(), 10).conn.close()
		live, other := r.worker(r.far, event, 100, 0), r.worker(r.far, jobs, 100, 0)
		r.sleep(propagation)
		s := r.readySender(r.near, "")
		for range n / 10 {
			s.sendWith(10, raw.To(event))
			s.sendWith(10, raw.To(jobs))
		}
		r.awaitReceived(timeout, 2*n, live, other)
		r.sleep(propagation)
		if len(s.unsettled) != n {
			r.Errorf("%d messages wait for an outcome, want the %d events", len(s.unsettled), n)
		}
		w := r.member(r.far, exclusiveRow.attach(), 100)
		r.awaitOutcomes(s, messaging.StateAccepted)
		r.wantSequence(w.received, n)
	})
}

func TestParked_WatermarkStopsThePublisher(t *testing.T) {
	const high = 600
	lower := func(o *bubble.Options) {
		for i := range o.Addresses {
			o.Addresses[i].WaitingHighCount, o.Addresses[i].WaitingLowCount = high, high/2
		}
	}
	onRouterPaths(t, lower, func(r *run) {
		r.member(r.far, exclusiveRow.attach(), 10).conn.close()
		r.sleep(propagation)
		s := r.readySender(r.near, "")
		s.sendWith(5*high, raw.To(event))
		r.sleep(10 * time.Second)
		if s.sent < high || s.sent > high+2*defaultLimits.LinkCapacity {
			r.Errorf("%d events have been sent, want the watermark and about one link's credit", s.sent)
		}
		r.awaitReceived(timeout, 5*high, r.member(r.far, exclusiveRow.attach(), 100))
	})
}

// guestOf returns an anonymous sender that has sent to the address jobs, whose receiver has then left.
func (r *run) guestOf(prepare func(*sender)) *sender {
	first := r.worker(r.far, jobs, 10, 0)
	r.sleep(propagation)
	s := r.readySender(r.near, "")
	s.sendWith(1, raw.To(jobs))
	r.awaitOutcomes(s, messaging.StateAccepted)
	if prepare != nil {
		prepare(s)
	}
	r.sleep(propagation)
	first.leave()
	r.sleep(propagation)
	return s
}

func TestGuest_OutlastsARestartOfItsReceiver(t *testing.T) {
	const n = 600
	onRouterPaths(t, nil, func(r *run) {
		other := r.worker(r.far, jobs+"/other", 100, 0)
		s := r.guestOf(nil)
		for i := range n { // a batch whose annotations differ
			m := raw.To(jobs)
			m.MessageAnnotations = encoding.Map{{Key: amqp.Symbol("x-n"), Value: int32(i)}}
			s.sendWith(1, m)
		}
		s.sendWith(n, raw.To(jobs+"/other"))
		r.awaitReceived(10*time.Second, n, other)
		next := r.worker(r.far, jobs, 7, time.Millisecond)
		r.await(timeout, "all outcomes", func() bool { return r.outcomes(messaging.StateAccepted) == 2*n+1 })
		r.wantSequence(next.received, n)
	})
}

func TestGuest_WhatDoesNotWait(t *testing.T) {
	toMany := func(s *sender) {
		for i := range 33 {
			s.run.worker(s.run.near, fmt.Sprint(jobs, "/", i), 1, 0)
			s.run.sleep(tick)
			s.sendWith(1, raw.To(fmt.Sprint(jobs, "/", i)))
		}
	}
	release := func(o *bubble.Options) { o.Addresses[0].WithoutReceiver = "release" }
	for name, c := range map[string]struct {
		configure func(*bubble.Options)
		prepare   func(*sender)
		message   *messaging.Message
		after     time.Duration
	}{
		"a request":               {message: raw.Request(jobs)},
		"too many addresses":      {prepare: toMany, message: raw.To(jobs)},
		"withoutReceiver":         {configure: release, message: raw.To(jobs)},
		"the receiver stays away": {message: raw.To(jobs), after: guestPatience},
	} {
		t.Run(name, func(t *testing.T) {
			onRouterPaths(t, c.configure, func(r *run) {
				s := r.guestOf(c.prepare)
				s.sendWith(1, c.message)
				r.sleep(c.after + 2*sweepInterval)
				m := r.messages[len(r.messages)-1]
				if waited := m.outcomeAt.Sub(m.sentAt); m.outcome != messaging.StateReleased || (waited-c.after).Abs() > 2*sweepInterval {
					r.Errorf("the message is %v after %v, want released after %v", m.outcome, waited, c.after)
				}
			})
		})
	}
}

func TestGuest_MessagesEndWithTheLink(t *testing.T) {
	onRouterPaths(t, nil, func(r *run) {
		s := r.guestOf(nil)
		s.sendWith(5, raw.To(jobs))
		r.sleep(time.Second)
		s.close()
		r.sleep(propagation)
		next := r.worker(r.far, jobs, 10, 0)
		r.sleep(time.Second)
		if len(next.received) > 0 {
			r.Errorf("%v have outlasted their sender", next.received)
		}
	})
}

package links

import (
	"slices"

	"sluice/links/internal/totalorder"
)

// This file explains, for management, why the incomplete message on a link is not making progress. Such a message may have
// parts at several addresses, each with its own obstacle, and the most significant obstacle is reported. The code only reads
// state, and has no effect on forwarding.
//
// It runs under the lock of the link's connection. It briefly takes the locks of deliveries, addresses, byte budgets
// (account) and next-hop connections (Way), but never the lock of another transport connection, so its view of outgoing
// links is approximate.

// A StreamWait describes why the incomplete message on a link is waiting. The zero value means that there is no such
// message.
type StreamWait struct {
	// Cause is a value of the management attribute streamWaitsFor. For an outgoing link it can only be "sender".
	Cause string
	At    Address // the address at which the message waits; nil if it has not been forwarded
	Link  *Sender // the outgoing link on which it waits; nil if there is none, or there are several
	Since int64   // clock.Now when it last made progress; 0 if that is not known
	Whole bool    // wholeBytes keeps it from its receivers until it is complete
}

// A streamCause is a reason why an incomplete message waits. If several apply, the highest value is reported, because it
// explains the others.
type streamCause uint8

const (
	waitsForSender     streamCause = iota // the sender has not sent the next bytes
	waitsToGather                         // as waitsForSender, and the message has not been forwarded yet
	waitsForSession                       // other links have filled the window of its session
	waitsForBacklog                       // earlier messages of its link have to leave first
	waitsForRouter                        // a next router accepts no more of it
	waitsForReceiver                      // a receiver accepts no more of it
	waitsForEarlier                       // another streamed message occupies the receivers
	waitsForOrder                         // the routers have not yet agreed on its sequence number (stream_order.go)
	waitsForPlacement                     // it has not reached all its addresses at the next routers
	waitsForStreamLink                    // all links for streamed messages to the next router are in use
	waitsForCredit                        // no receiver is ready for it
)

var streamCauseNames = [...]string{
	waitsForSender: "sender", waitsToGather: "gathering", waitsForSession: "session", waitsForBacklog: "backlog",
	waitsForRouter: "slow-router", waitsForReceiver: "slow-receiver", waitsForEarlier: "earlier-message", waitsForOrder: "order",
	waitsForPlacement: "next-routers", waitsForStreamLink: "stream-link", waitsForCredit: "credit",
}

// reason returns the wait reason of the incoming link if the cause is more specific than the result of Receiver.frameWait.
// Otherwise it returns "".
func (w StreamWait) reason() WaitReason {
	switch w.Cause {
	case streamCauseNames[waitsForOrder], streamCauseNames[waitsForPlacement]:
		return waitStreamOrder
	case streamCauseNames[waitsForStreamLink]:
		return waitStreamLink
	}
	return ""
}

// An obstacle is the reason why one part of a streamed message cannot proceed, with the address and the outgoing link
// concerned. Either may be nil.
type obstacle struct {
	cause streamCause
	at    Address
	link  *Sender
}

// raise replaces o with to if that has a higher cause.
func (o *obstacle) raise(to obstacle) {
	if to.cause > o.cause {
		*o = to
	}
}

// streamWait returns Status.Stream for an outgoing link.
func (s *Sender) streamWait() StreamWait {
	if _, awaits := s.Awaited(); awaits {
		return StreamWait{Cause: streamCauseNames[waitsForSender], At: s.current.boundAddress()}
	}
	return StreamWait{}
}

// streamWait returns Status.Stream for an incoming link.
func (r *Receiver) streamWait() StreamWait {
	m := &r.current
	if m.d == nil && r.backlog.Len() > 0 && r.backlog.Frames()[0].more {
		return StreamWait{Cause: streamCauseNames[waitsForBacklog]}
	}
	if m.d == nil || m.state == messageDiscarded {
		return StreamWait{}
	}
	o := obstacle{cause: r.inputCause(), at: m.d.At()}
	// A previous router may stop sending the message because of an obstacle here, even before this link is paused.
	if m.state == messageForwarded && (r.Held() || r.peer.Router) {
		o.raise(m.ordered.obstacle(o.at))
		o.raise(r.obstacleOf(m.d))
		for _, b := range m.branches {
			o.raise(r.obstacleOf(b))
		}
	}
	_, whole := r.gatheringRule()
	return StreamWait{Cause: streamCauseNames[o.cause], At: o.at, Link: o.link, Since: m.grewAt, Whole: whole}
}

// inputCause returns the reason why the arriving message waits, assuming that none of its parts has an obstacle.
func (r *Receiver) inputCause() streamCause {
	switch {
	case r.Held():
		return waitsForBacklog
	case r.Session().Crowded():
		return waitsForSession
	case r.current.state == messageOpen:
		return waitsToGather
	}
	return waitsForSender
}

// obstacle returns the round of the ordering protocol that the stream is waiting for, or the zero obstacle if it is not
// waiting for its sequence number. A nil o is allowed.
func (o *orderedStream) obstacle(at Address) obstacle {
	if o == nil || !o.awaits.Load() {
		return obstacle{}
	}
	found, next := obstacle{cause: waitsForOrder, at: at}, o.Survey().Next
	if o.State() == totalorder.Placing {
		found.cause = waitsForPlacement
	}
	if awaitsNext := o.State() == totalorder.Placing || o.State() == totalorder.Bidding; awaitsNext && len(next) == 1 {
		found.link = next[0].link
	}
	return found
}

// obstacleOf returns the highest obstacle of d, which is the arriving message or one of its branches (its deliveries at
// other addresses).
func (r *Receiver) obstacleOf(d *Delivery) (found obstacle) {
	var stopped []obstacle
	d.mu.Lock()
	at := d.address
	bound := d.bound
	atTurnstile := d.part != nil && d.part.ticket != nil && !d.part.ticket.passed
	for _, c := range d.copies {
		if !c.accountClosed && (c.encoded == 0 || c.account.holds(r)) {
			stopped = append(stopped, obstacle{at: c.boundAddress(), link: c.to})
		}
	}
	d.mu.Unlock()
	switch {
	case atTurnstile:
		return obstacle{cause: waitsForEarlier, at: at}
	case !bound:
		return obstacle{cause: unboundCause(at), at: at}
	}
	for _, o := range stopped {
		o.cause = o.link.stoppedCause()
		found.raise(o)
	}
	return found
}

// stoppedCause returns the reason why the outgoing link accepts no more of a streamed message, as far as that can be
// determined without the lock of its connection.
func (s *Sender) stoppedCause() streamCause {
	switch {
	case s.stream && s.way.isPending(s):
		return waitsForStreamLink
	case s.peer.Router:
		return waitsForRouter
	}
	return waitsForReceiver
}

// isPending reports whether the stream link s is waiting to be attached, because the connection has its maximum of such
// links.
func (w *Way) isPending(s *Sender) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.pending, s)
}

// unboundCause returns the reason why an address has not chosen a receiver for a streamed message.
func unboundCause(at Address) streamCause {
	if at != nil {
		switch outlets := at.Outlets(); {
		case slices.ContainsFunc(outlets, (*Outlet).Partial):
			return waitsForEarlier
		case slices.ContainsFunc(outlets, (*Outlet).lacksStreamLinks):
			return waitsForStreamLink
		}
	}
	return waitsForCredit
}

// lacksStreamLinks reports whether the outlet leads to a router and uses as many stream links as it may.
func (o *Outlet) lacksStreamLinks() bool {
	return o.leadsToRouter() && o.busyLinks.Load() >= o.maxBusyLinks()
}

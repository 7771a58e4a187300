package links

import (
	"slices"

	"sluice/links/internal/totalorder"
)

// A StreamWait says what the incomplete message on a link waits for. The zero value stands for no such message.
type StreamWait struct {
	// Cause is a value of the management attribute streamWaitsFor. An outgoing link knows only "sender".
	Cause string
	At    Address // where it waits; nil if it has not been forwarded
	Link  *Sender // on which it waits; nil for none, or several
	Since int64   // when it last made progress, by clock.Now; 0 if that is not known
}

// A streamCause is a reason to wait. Where a message has several, the highest explains the others.
type streamCause uint8

const (
	waitsForSender     streamCause = iota // its next bytes
	waitsToGather                         // likewise, before it is forwarded
	waitsForSession                       // other links have filled the window of its session
	waitsForBacklog                       // earlier messages of its link
	waitsForRouter                        // a next router takes no more of it
	waitsForReceiver                      // a receiver takes no more of it
	waitsForEarlier                       // another stream has the receivers
	waitsForOrder                         // the routers have not agreed on its number
	waitsForPlacement                     // it has not reached all its addresses at the next routers
	waitsForStreamLink                    // all those to the next router are taken
	waitsForCredit                        // no receiver is ready for it
)

var streamCauseNames = [...]string{
	waitsForSender: "sender", waitsToGather: "gathering", waitsForSession: "session", waitsForBacklog: "backlog",
	waitsForRouter: "slow-router", waitsForReceiver: "slow-receiver", waitsForEarlier: "earlier-message", waitsForOrder: "order",
	waitsForPlacement: "next-routers", waitsForStreamLink: "stream-link", waitsForCredit: "credit",
}

// reason is not empty if the stream knows better than frameWait why its link is held.
func (w StreamWait) reason() WaitReason {
	switch w.Cause {
	case streamCauseNames[waitsForOrder], streamCauseNames[waitsForPlacement]:
		return waitStreamOrder
	case streamCauseNames[waitsForStreamLink]:
		return waitStreamLink
	}
	return ""
}

// An obstacle keeps a part of a stream from going on.
type obstacle struct {
	cause streamCause
	at    Address
	link  *Sender
}

func (o *obstacle) raise(to obstacle) {
	if to.cause > o.cause {
		*o = to
	}
}

// streamWait is for Status.
func (s *Sender) streamWait() StreamWait {
	if _, awaits := s.Awaited(); awaits {
		return StreamWait{Cause: streamCauseNames[waitsForSender], At: s.current.home()}
	}
	return StreamWait{}
}

// streamWait is for Status.
func (r *Receiver) streamWait() StreamWait {
	m := &r.current
	if m.d == nil && r.backlog.Len() > 0 && r.backlog.Frames()[0].more {
		return StreamWait{Cause: streamCauseNames[waitsForBacklog]}
	}
	if m.d == nil || m.state == messageDiscarded {
		return StreamWait{}
	}
	o := obstacle{cause: r.inputCause(), at: m.d.At()}
	// A previous router may hold the stream because of an obstacle here, before this link is held.
	if m.state == messageForwarded && (r.Held() || r.peer.Router) {
		o.raise(m.ordered.obstacle(o.at))
		o.raise(r.obstacleOf(m.d))
		for _, b := range m.branches {
			o.raise(r.obstacleOf(b))
		}
	}
	return StreamWait{Cause: streamCauseNames[o.cause], At: o.at, Link: o.link, Since: m.grewAt}
}

// inputCause is what the current message waits for if nothing is in the way of its parts.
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

// obstacle is the round that the stream is in, if any. O may be nil.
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

// obstacleOf looks at the current message or one of its branches.
func (r *Receiver) obstacleOf(d *Delivery) (found obstacle) {
	var stopped []obstacle
	d.mu.Lock()
	at, bound := d.address, d.bound
	atTurnstile := d.part != nil && d.part.ticket != nil && !d.part.ticket.passed
	for _, c := range d.copies {
		if !c.closed && (c.encoded == 0 || c.account.holds(r)) {
			stopped = append(stopped, obstacle{at: c.home(), link: c.to})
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

// stoppedCause says why the link does not take more of a stream, as far as that shows without its connection's lock.
func (s *Sender) stoppedCause() streamCause {
	switch {
	case s.stream && s.way.isPending(s):
		return waitsForStreamLink
	case s.peer.Router:
		return waitsForRouter
	}
	return waitsForReceiver
}

func (w *Way) isPending(s *Sender) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Contains(w.pending, s)
}

// unboundCause says why an address has not chosen a receiver for a stream.
func unboundCause(at Address) streamCause {
	if a, ok := at.(RoutedAddress); ok {
		switch outlets := a.Outlets(); {
		case slices.ContainsFunc(outlets, (*Outlet).Partial):
			return waitsForEarlier
		case slices.ContainsFunc(outlets, (*Outlet).lacksStreamLinks):
			return waitsForStreamLink
		}
	}
	return waitsForCredit
}

func (o *Outlet) lacksStreamLinks() bool {
	return o.leadsToRouter() && o.busyLinks.Load() >= o.maxBusyLinks()
}

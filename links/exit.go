package links

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
)

// A polling consumer attaches with much credit, takes one message and detaches. What it has only prefetched has
// not failed. So the unsettled messages of a client that leaves in good order count as released: the address offers
// them again if it has kept them, and otherwise their senders hear it.

// An exit says what the end of a link means for the messages that its receiver has not settled.
//
//	state       the receiver                                   its unsettled messages
//	exitLost    is lost, reports an error, or is no client     have failed
//	exitSilent  leaves without ever having given an outcome    the oldest has failed; then exitClean
//	exitClean   leaves otherwise                               are released
//	exitFinal   leaves, and its default outcome refuses them   get that outcome
//	exitBlames  ends the link over its only message            is rejected with the link's error
//
// A silent one may process messages and never settle them. Each of its visits therefore costs one attempt.
type exit uint8

const (
	exitLost exit = iota
	exitSilent
	exitClean
	exitFinal
	exitBlames
)

// isClean reports whether the peer has ended a link, or its session or connection, without an error.
func isClean(why transport.CloseCause) bool { return why.Remote && !why.Lost && why.Err == nil }

func (s *Sender) exitFor(why transport.CloseCause) exit {
	if !isClean(why) || s.peer.Router || s.peer.Private || s.journal != nil {
		return exitLost
	}
	outcome := s.peer.believed(s.outcome())
	switch {
	case outcome.Kind == messaging.StateAccepted: // which would include messages that it has never seen
		return exitLost
	case refusesForGood(outcome):
		return exitFinal
	case s.settling, IsQpidJMS(s.conn): // which gives an outcome for every message that its application has seen
		return exitClean
	}
	return exitSilent
}

// RejectCulprit is for Watch.Leaving of a link to a broker, which may refuse a message by ending the link. If only
// one message can have caused that, it is rejected with the link's error.
func (s *Sender) RejectCulprit() {
	why := s.watch.cause
	if !why.Remote || !refuses(why.Err) {
		return
	}
	brokerFault := why.Err.Condition == amqp.CondInternalError || why.Err.Condition == amqp.CondResourceLimitExceeded
	refusedEarlier := s.Counters.Rejected+s.Counters.Released > 0 // the broker may end the link after the outcome
	if brokerFault || refusedEarlier {
		return
	}
	unsettled := 0
	s.Session().SentOn(s, func(_ amqp.DeliveryNumber, n int, _ transport.Unsettled) bool {
		unsettled += n
		return false
	})
	if unsettled == 1 {
		s.exit = exitBlames
	}
}

func refusesForGood(outcome messaging.DeliveryState) bool {
	if outcome.Kind != messaging.StateModified {
		return outcome.Kind == messaging.StateRejected
	}
	f, err := messaging.ParseModified(outcome)
	return err == nil && f.UndeliverableHere
}

// leftBehind deals with n unsettled messages, from id on, of a link that has ended. It returns false if they are lost
// with it.
func (c *Copy) leftBehind(id amqp.DeliveryNumber, n int) bool {
	s := c.to
	if s.exit == exitLost || s.exit == exitBlames || c.multi || c.told != 0 || c.abandoned || c.state != copySent {
		return false
	}
	if s.exit == exitSilent {
		s.exit = exitClean
		if c.lose(id, 1); n == 1 {
			return true
		}
		id, n = id+1, n-1
	}
	outcome := messaging.Released
	if s.exit == exitFinal {
		outcome = s.peer.believed(s.outcome())
	}
	again := s.exit == exitClean && (c.keptForLoss() || c.keptForRelease())
	c.part(id, n, func(c *Copy) {
		if !again {
			s.count(c, outcome.Kind)
			c.end(s.conn, receiverLost, &outcome)
			return
		}
		for _, d := range c.takeBack(false) {
			d.address.Retry(d, s.conn)
		}
	})
	return true
}

// asksForQueue reports whether a receiver expects a queue, by the capabilities of the AMQP JMS mapping.
func asksForQueue(source *messaging.Source) bool {
	return source != nil && slices.ContainsFunc(source.Capabilities, isQueue)
}

// Prefetches reports whether the outlet leads to a queue consumer that may leave d unprocessed, so that d is worth
// keeping. It gets a pre-settled message unsettled for that, if it has asked for nothing but unsettled ones.
func (o *Outlet) Prefetches(d *Delivery) bool {
	s := o.link
	return s != nil && s.queueConsumer && d.part == nil && (s.unsettledOnly || !d.Presettled())
}

// keptForRelease reports whether the message is offered again if its receiver leaves in good order, even though its
// sender may want no outcome.
func (c *Copy) keptForRelease() bool {
	return c.keep >= KeepForLoss && c.to.queueConsumer && c.told == 0 && !c.abandoned
}

// returnsPrefetch reports whether an outcome only hands back a prefetched message. Qpid JMS does that for a consumer
// that is closed before its messages are acknowledged: it stops the link, releases the rest, and detaches later.
func (c *Copy) returnsPrefetch(outcome messaging.DeliveryState) bool {
	s := c.to
	return outcome.Kind == messaging.StateReleased && c.keptForRelease() && !c.keptForRefusal() &&
		s.credit.Left() == 0 && IsQpidJMS(s.conn)
}

// MayReturn reports whether the link has ended like that of a polling consumer: in good order, and either for a queue
// or with messages that are offered again. It is called under the lock of the link's connection.
func (s *Sender) MayReturn() bool {
	switch s.exit {
	case exitClean:
		return s.queueConsumer || s.outlet.kept.Load() > 0
	case exitSilent:
		return s.queueConsumer
	}
	return false
}

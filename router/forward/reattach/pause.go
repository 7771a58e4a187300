package reattach

import (
	"time"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
)

// Err is the error with which links are detached.
var Err = amqp.Errorf(amqp.CondDetachForced, "the settings of the address have changed; attach the link again")

// Requested reports whether a peer has detached a link with Err.
func Requested(err *amqp.Error) bool {
	return err != nil && err.Condition == Err.Condition && err.Description == Err.Description
}

// A sender has grace plus graceRoundTrips round trips to drain, and the same time to answer a detach.
const (
	grace           = time.Second
	graceRoundTrips = 4
)

// A senderState is how far a sender has come:
//
//	state      ends when                                    next
//	draining   it has no credit left, or after the grace    settling
//	settling   all its messages have an outcome             settled
//	settled    it could still send pre-settled messages     detaching
//	detaching  it answers, or after the grace               gone
//
// Unsettled messages that begin after draining are ignored, so their sender remains responsible for
// them. Only a detach stops pre-settled ones without loss; all other senders stay until the switch.
// A link ends at least a step after its last outcome, because some libraries discard an outcome that
// arrives together with the end.
type senderState uint8

const (
	draining senderState = iota
	settling
	settled
	detaching
)

type sender struct {
	state senderState
	since time.Time
}

// A pause is the time during which an address takes no messages from its senders.
type pause struct {
	renewed       time.Time // when the command last renewed the pause
	attachesSince time.Time // no waiting attach is older
	senders       map[*links.Receiver]*sender
}

// advance takes each sender a step further, and returns how many messages and senders have yet to finish.
func (p *pause) advance(list []*forward.Address, now time.Time) (left int64) {
	p.renewed = now
	var busy int64
	for _, a := range list {
		in, _ := a.Control().Links()
		for _, l := range in {
			if l.Info().Key != a.Key { // a fallback address also lists the senders of its main address
				continue
			}
			locked(l, func() {
				if !p.step(l, now) {
					busy++
				}
			})
		}
		left += backlog(a)
	}
	return max(left, busy)
}

// step reports whether l has finished. It is called under the lock of the connection.
func (p *pause) step(l *links.Receiver, now time.Time) (finished bool) {
	e := l.Endpoint()
	arriving := l.Waiting() > 0 || e.Receiving()
	switch {
	case !e.Attached():
		return true
	case l.Peer().Router: // it carries the remaining messages of senders at another router
		return !arriving
	}
	s := p.senders[l]
	if s == nil {
		s = &sender{draining, now}
		p.senders[l] = s
	}
	overdue := now.Sub(s.since) >= grace+graceRoundTrips*time.Duration(e.Conn().RTT())
	switch s.state {
	case draining:
		l.Stop()
		if l.Stopped() || overdue {
			e.IgnoreUnsettled()
			*s = sender{settling, now}
		}
	case settling:
		if l.Unsettled() == 0 && !arriving {
			*s = sender{settled, now}
		}
	case settled:
		if !e.Asked() {
			return true
		}
		if l.Stopped() || l.Counters.Presettled == 0 {
			return !arriving
		}
		e.DetachGracefully(Err)
		*s = sender{detaching, now}
	case detaching:
		if overdue && !arriving {
			e.Detach(true, Err)
		}
	}
	return false
}

// keeps reports whether l is an auto-link that has been stopped, and so stays attached until Resume. If it were detached,
// it would attach again before the receivers.
func (p *pause) keeps(l *links.Receiver) bool { return p.senders[l] != nil && !attachedByPeer(l) }

type link interface {
	Conn() *transport.Conn
	Endpoint() *transport.Endpoint
	Peer() *links.Peer
}

// attachedByPeer reports whether the peer has attached l. That distinguishes the links of clients and edge routers from
// auto-links and the links of an uplink.
func attachedByPeer[L link](l L) (asked bool) {
	locked(l, func() { asked = l.Endpoint().Asked() })
	return asked
}

// detach ends a link. A link that this router has attached is not closed, because that would delete a durable subscription.
// An application is disconnected instead, since few libraries restore a link after a detach.
func detach(l link) {
	disconnect := false
	locked(l, func() {
		switch e := l.Endpoint(); {
		case !e.Asked():
			e.Detach(false, nil)
		case ofApplication(l):
			disconnect = e.Attached()
		default:
			e.Detach(true, Err)
		}
	})
	if disconnect {
		hangUp(l)
	}
}

// ofApplication reports whether the peer is neither a part of the network nor a sluice command.
func ofApplication(l link) bool {
	p := l.Peer()
	if p.Router || p.Broker || p.Private {
		return false
	}
	return !l.Conn().Quirks().Command
}

// hangUp ends the connection of l in the way after which its library reconnects soonest.
func hangUp(l link) {
	l.Conn().Do(links.ExpectReconnect)
	l.Conn().Owner().HangUp(
		amqp.Errorf(amqp.CondConnectionForced, "the settings of an address have changed, so its clients must reconnect"))
}

func locked(l link, f func()) { l.Conn().Do(func(*transport.Conn) { f() }) }

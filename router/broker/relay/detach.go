package relay

import (
	"sluice/amqp"
	"sluice/amqp/transport"
)

// Clients see these special cases when a routed link ends or cannot begin:
//
//   - Closing a consumer of a durable subscription waits up to 10 s for the broker.
//   - While the broker is away, the attach of Quarkus, of NMS and of any client of a listener with clientRecovery: reconnect is
//     answered at once, unless it asks for a temporary queue or looks up a subscription.
//   - In that answer, an NMS shared consumer is told that shared subscriptions are available. If the broker then offers
//     SHARED-SUBS neither on its connection nor on the link, the consumer is closed, and a durable subscription stays at the
//     broker. An offer on the connection counts only if the router at the broker is not Qpid Dispatch.
//   - With connectionPerClient, any client is disconnected when its broker is lost, but its new links are still refused
//     while the outage lasts.

// A client that has closed a consumer may rely on the broker having detached it too: the client may reopen the subscription,
// or poll the queue again. Also, only the broker's detach says whether an unsubscribe has worked. So for durable links and
// JMS consumers, the far end waits for the broker's detach, and a receiving client's detach is answered only then. The
// timeout of the far end's wait therefore also limits the client's wait.

// confirms reports whether the far end waits for the answer to its detach.
func (r *Relay) confirms() bool {
	q := &r.request
	return q.Conflict != Rename || (q.Attach.Role == amqp.RoleReceiver && q.Client.IsJMS())
}

// DefersDetach implements transport.Deferring. A sending client is answered at once, because its
// detach follows messages that may wait for the broker indefinitely.
func (s *Sender) DefersDetach() bool {
	s.detaching = !s.Far() && s.state == joined && s.relay.confirms()
	return s.detaching
}

// detach detaches the link because the other end has ended.
func (e *end) detach(closed bool, err *amqp.Error) {
	if e.ep == nil || !e.Far() || !e.relay.confirms() {
		if e.ep != nil {
			e.ep.Detach(closed, err)
		}
		e.freeSession()
		return
	}
	e.detachAndWait(closed, err, func(why transport.CloseCause) {
		e.err = why.Err
		if !e.conn.Opened() {
			e.err = errLost()
		}
		e.tell(postEnded)
	})
}

// detachAndWait detaches the far end, which keeps its session and its name until the answer.
func (e *end) detachAndWait(closed bool, err *amqp.Error, done func(transport.CloseCause)) {
	e.detaching = true
	e.ep.DetachAndWait(closed, err, func(why transport.CloseCause) {
		e.detaching = false
		e.freeSession()
		done(why)
	})
}

// answerDetach answers a deferred detach of the client, now that the far end has ended.
func (e *end) answerDetach() {
	if e.Far() || !e.detaching {
		return
	}
	e.detaching = false
	if !e.disconnects() {
		e.ep.AnswerDetach(e.other.err)
	}
}

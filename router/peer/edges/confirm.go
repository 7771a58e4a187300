package edges

import (
	"errors"
	"time"

	"sluice/amqp/frames"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// New subscriptions are confirmed in both directions of an edge connection (links/topic_fence.go). Each request for
// confirmation is an unsettled message, and its outcome is the answer. The request is sent after the attaches, summaries
// and tracking messages that it is about.

const (
	confirmCredit  = 1024
	confirmMessage = 8 << 10 // bytes

	// markerTime is how long an edge router may take to answer a marker. It is shorter than the time that other interior
	// routers wait for this router.
	markerTime = 2 * time.Second
)

// confirmRequests answers the attach of the link on which the edge router asks this router to confirm its subscriptions.
func (e *Edge) confirmRequests(a *frames.Attach) transport.Link {
	return links.NewControlReceiver(a, links.ControlReceiverOptions{
		Credit: confirmCredit, MaxMessageSize: confirmMessage,
		Deliver: func(m links.ControlMessage) {
			done := func() { m.Done(messaging.Accepted) }
			if ask := e.Edges.Confirm; ask == nil || !ask(wire.DecodeConfirm(m.Bytes), e.peer.Side, done) {
				done()
			}
		},
	})
}

// markers find out when the edge router has applied the updates that it was sent. A marker is an unsettled tracking message
// that follows the updates, so its outcome confirms them. The fields are guarded by the connection's lock.
type markers struct {
	unsent  []*markerRequest // requests for which no marker has been sent yet
	overdue bool             // a request has timed out, so new requests complete at once until a marker has an outcome
}

// A markerRequest waits for the outcome of a marker. It is posted to the connection's inbox, so that it is handled after
// the summaries that were posted earlier.
type markerRequest struct {
	t     *tracking
	done  func() // nil once it has been called
	timer *time.Timer
}

// confirm implements links.Side.Confirm: done is called when the edge router has applied all earlier updates, or has taken
// too long.
func (t *tracking) confirm(done func()) {
	t.conn.Post(transport.Post{To: &markerRequest{t: t, done: done}})
	t.conn.Wake(nil)
}

// HandlePost implements transport.PostHandler.
func (r *markerRequest) HandlePost(*transport.Post) {
	t := r.t
	if t.sender == nil || t.markers.overdue || t.conn.Ended() {
		r.done()
		return
	}
	r.timer = t.conn.After(markerTime, r.expire)
	t.markers.unsent = append(t.markers.unsent, r)
	t.flush()
}

func (r *markerRequest) expire(*transport.Conn) {
	r.t.markers.overdue = r.t.markers.overdue || r.done != nil
	r.end()
}

func (r *markerRequest) end() {
	if done := r.done; done != nil {
		r.done = nil
		r.timer.Stop()
		done()
	}
}

// mark sends one marker for all requests that have none. It must be called only when all tracking messages have been sent.
func (t *tracking) mark() {
	requests := t.markers.unsent
	if len(requests) == 0 {
		return
	}
	outcome := func(messaging.DeliveryState) {
		t.markers.overdue = false
		for _, r := range requests {
			t.conn.PostFunc(t.conn, r.end) // behind the reports that have come with the outcome
		}
		t.resume()
	}
	switch err := t.sender.Send(qd.AppendTracked(nil, wire.KeyConfirm, false), false, outcome); {
	case errors.Is(err, links.ErrQueueFull):
	case err != nil:
		t.markers.unsent = nil
		outcome(messaging.Released)
	default:
		t.markers.unsent = nil
	}
}

// resume schedules sending the tracking messages and the marker for which the link had no room. It is called under the
// connection's lock.
func (t *tracking) resume() {
	t.wake()
	if len(t.markers.unsent) > 0 {
		t.conn.Post(transport.Post{To: t})
		t.conn.Wake(nil)
	}
}

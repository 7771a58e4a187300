package uplink

import (
	"errors"
	"time"

	"sluice/amqp/messaging"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/wire"
)

// A client's messages wait until its new subscriptions are in force wherever the messages arrive (links/topic_fence.go).
// Only the interior router knows where that is. So the edge router asks it for confirmation, after it has sent the proxy
// links and summaries of the subscriptions.

// confirmTime is how long the interior router may go without answering any request while an answer is due. After that, new
// requests do not wait for it. It is longer than the interior router waits for other routers.
const confirmTime = 3 * time.Second

// confirmBeyond implements admission.Router.Confirm for an edge router, by asking the interior router on the uplink.
func (s *Shared) confirmBeyond(to string, _ *links.Side, done func()) (waits bool) {
	if s.current.Load() == nil {
		return false
	}
	if s.Table.Places(address.Parse(to, s.Identity)).Spreads {
		to = ""
	}
	s.CatchUp(func() {
		u := s.current.Load()
		if u == nil {
			done()
			return
		}
		u.Conn.PostFunc(nil, func() { u.requestConfirm(to, done) }) // behind the summaries that were posted
	})
	return true
}

// AfterTracking calls f once the interior router has said which addresses of the current senders have receivers, and the
// control has acted upon that. Until then, the messages of those senders would stay at this router.
func (s *Shared) AfterTracking(f func()) {
	const nowhere = "_local/tracking" // no other router has to be asked about it, so the answer takes one round trip
	catchUp := func() {
		if u := s.current.Load(); u != nil {
			u.Conn.PostFunc(nil, func() { s.CatchUp(f) }) // behind the tracking messages that have come with the answer
		} else {
			f()
		}
	}
	if !s.confirmBeyond(nowhere, nil, catchUp) {
		f()
	}
}

// requestConfirm asks the interior router for confirmation, and calls done when it answers. If the interior router cannot
// be asked, done is called at once; the subscriptions at least reach it ahead of the messages. If the link has no room for
// the request, its outcome never comes, and the messages wait until fenceTime ends (links/topic_fence.go).
func (u *Uplink) requestConfirm(to string, done func()) {
	if u.awaited.IsZero() {
		u.awaited = time.Now()
	} else if time.Since(u.awaited) >= confirmTime { // keep asking, but do not wait again until an answer has come
		done()
		done = func() {}
	}
	outcome := func(messaging.DeliveryState) {
		u.awaited = time.Time{}
		done()
	}
	if u.confirm == nil || errors.Is(u.confirm.Send(wire.AppendConfirm(nil, to), false, outcome), links.ErrLinkGone) {
		done()
	}
}

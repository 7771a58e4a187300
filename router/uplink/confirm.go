package uplink

import (
	"errors"
	"time"

	"sluice/amqp"
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/internal/base/wire"
	"sluice/router/qd"
)

// A client's messages wait until its new subscriptions are in force wherever they arrive (links/topic_fence.go). Only the
// interior router knows where that is. It is asked behind the proxies and summaries of the subscriptions.

// confirmTime is how long the interior router may be silent. It is more than that one gives other routers.
const confirmTime = 3 * time.Second

func (u *Uplink) attachConfirm(core *transport.Session) error {
	if !u.confirms {
		return nil
	}
	u.confirm = links.NewControlSender(nil, links.ControlSenderOptions{QueueBytes: askQueue})
	a := qd.Attach(amqp.RoleSender, "", wire.ConfirmTarget)
	a.Source = nil
	_, err := core.Attach(u.confirm, a)
	return err
}

// confirmBeyond is admission.Router.Confirm for an edge router.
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

// requestConfirm asks the interior router. One that cannot be asked gets the subscriptions ahead of the messages, at
// least. A request for which the link has no room is left to its time limit.
func (u *Uplink) requestConfirm(to string, done func()) {
	if u.awaited.IsZero() {
		u.awaited = time.Now()
	} else if time.Since(u.awaited) >= confirmTime { // it is still asked, but not waited for until it answers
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

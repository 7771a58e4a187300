package uplink

import (
	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/internal/base/wire"
	"sluice/router/qd"
)

// autoLinkQueue is more than an interior router keeps of the auto-links of one edge router.
const autoLinkQueue = 16 << 20

// tellAutoLinks has the interior router told of the addresses that have an out auto-link here (routes/autolinked.go).
// That needs no right to link routes.
func (u *Uplink) tellAutoLinks(core *transport.Session) error {
	if !u.confirms {
		u.Routes.SetOlderUplink()
		return nil
	}
	s := links.NewControlSender(nil, links.ControlSenderOptions{QueueBytes: autoLinkQueue})
	a := qd.Attach(amqp.RoleSender, "", wire.AutoLinksTarget)
	a.Source = nil
	if _, err := core.Attach(s, a); err != nil {
		return err
	}
	u.unwatch = u.Routes.WatchAutoLinks("", func(key string, has bool) { _ = s.Send(qd.AppendTracked(nil, key, has), true, nil) })
	return nil
}

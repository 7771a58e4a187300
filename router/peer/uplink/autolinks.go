package uplink

import (
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// autoLinkQueue is the size of the queue for auto-link reports, in bytes. It is more than an interior router keeps for the
// auto-links of one edge router.
const autoLinkQueue = 16 << 20

// tellAutoLinks starts reporting to the interior router which addresses have an out auto-link here (routes/autolinked.go).
// That needs no permission for link routes. The same link reports on named subscriptions.
func (u *Uplink) tellAutoLinks(core *transport.Session) error {
	if !u.peer.Sluice {
		u.Routes.SetSilentUplink()
		return nil
	}
	s, err := attachSender(core, wire.AutoLinksTarget, autoLinkQueue, links.ControlEvents{})
	if err != nil {
		return err
	}
	u.unwatch = u.Routes.WatchAutoLinks("", func(key string, has bool) { _ = s.Send(qd.AppendTracked(nil, key, has), true, nil) })
	u.reportSubscriptions(s)
	return nil
}

package forward

import (
	"sluice/amqp/transport"
	"sluice/links"
)

// Sweep ends what has waited for too long at the time now, by clock.Now:
//
//   - deliveries whose ttl has run out
//   - deliveries that a receiver does not settle; stuck is told how many it had
//   - copies for slow receivers
//   - the wait behind a message that arrives slowly, if there are other receivers
//   - a half-sent message that blocks others
//   - the address itself, if it is there only while it is used
//
// It is called under no lock, and calls stuck under the lock of the link's connection.
func (a *Address) Sweep(now int64, stuck func(s *links.Sender, n int)) {
	a.mu.Lock()
	expired := a.waits.expired(now, a.share)
	if len(expired) > 0 || a.Gate() == links.GateFull { // there may be more memory than before
		a.watermark(nil)
	}
	var partial []*links.Sender
	if a.multicast == nil {
		partial = a.dests.partial()
	}
	if a.discovering() && now >= a.discoverBy.Load() {
		a.endDiscovery(nil)
	}
	a.sweepRouters(now)
	a.progress.sweep(a)
	uploading := a.uploading()
	if a.share.over(now) {
		a.share = nil
	}
	alone := a.abandoned(now)
	if alone != nil {
		alone.dismiss(false)
	}
	if a.idle(now) {
		a.deactivate()
	}
	if a.waits.count > 0 && a.dests.widen() {
		a.match(nil)
		a.unlock(nil)
	} else {
		a.mu.Unlock()
	}
	alone.leave()
	for _, d := range expired {
		a.Expired(d, d.Left())
		d.DropBy(nil, d.Expired())
	}
	a.subscriber().sweep(now)
	if a.replies != nil {
		a.replies.sweep(now)
	}
	for _, s := range partial {
		locked(s, func(*transport.Conn) { s.GiveWay() })
	}
	if uploading && a.watchesStalls() {
		a.abortStalled(now)
	}
	if a.UnsettledTimeout == 0 && a.Patience == 0 {
		return
	}
	for _, d := range a.destinations() {
		s := d.Link()
		if s == nil {
			continue
		}
		locked(s, func(c *transport.Conn) {
			c.Now = max(c.Now, now)
			if a.UnsettledTimeout > 0 {
				if n := s.TimeOut(now - a.UnsettledTimeout); n > 0 {
					stuck(s, n)
				}
			}
			if a.Patience > 0 && a.multicast != nil {
				a.multicast.impatient(d, c)
			}
		})
	}
}

// sweepRouters releases what the destinations at other routers no longer use, and notes those that
// hold messages back.
func (a *Address) sweepRouters(now int64) {
	waiting, _ := a.waits.all(a.multicast)
	for _, s := range a.dests.routers {
		if s.far() && waiting > 0 && s.credit() <= 0 {
			s.NoteBottleneck(now, transport.BottleneckLinkCredit)
		}
		s.ExpireGrowth(now)
		if s.ledger != nil {
			s.ledger.ChargeBurst(0, s.underWay())
		}
	}
}

// locked calls f under the lock of the link's connection.
func locked(s interface{ Conn() *transport.Conn }, f func(*transport.Conn)) {
	if l, ok := s.Conn().Owner().(transport.Locker); ok {
		l.Do(f)
	}
}

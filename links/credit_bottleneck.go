package links

import (
	"time"

	"sluice/amqp/transport"
)

// Links between routers do not see the credit and windows of the addresses that they carry, so the
// addresses report them for transport.FlowStatus.

// noteLife is how long such a report holds. Addresses renew it every second.
const noteLife = int64(1500 * time.Millisecond)

// NoteBottleneck reports what holds back the messages of an outlet that leads to a hop.
func (o *Outlet) NoteBottleneck(now int64, b transport.Bottleneck) {
	if w := o.hop.way(o.nth); w != nil {
		w.limit.Store(uint32(b))
		w.limitedUntil.Store(now + noteLife)
	}
}

// NoteStarved reports that the window pool limits an address which the link feeds.
func (r *Receiver) NoteStarved(by *transport.Conn) {
	if by == r.Conn() {
		r.tuningState().starvedUntil = by.Now + noteLife
	}
}

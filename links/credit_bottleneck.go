package links

import (
	"time"

	"sluice/amqp/transport"
)

// A link between routers carries many addresses, and cannot see the credit and windows that limit each of them. The
// addresses therefore report their bottlenecks to the link, which shows them in transport.FlowStatus. The reports are only
// diagnostic, and expire unless they are renewed.

// bottleneckReportTTL is how long a report stays valid, in nanoseconds. An address renews a bottleneck in each sweep,
// once a second, but reports starvation only when a message arrives.
const bottleneckReportTTL = int64(1500 * time.Millisecond)

// NoteBottleneck records that b limits the messages of this egress queue (Outlet), which must lead to a Hop (a next-hop
// router). The report is stored in atomic fields of the Way, the connection to the next hop that the outlet uses.
func (o *Outlet) NoteBottleneck(now int64, b transport.Bottleneck) {
	if w := o.hop.way(o.nth); w != nil {
		w.limit.Store(uint32(b))
		w.limitedUntil.Store(now + bottleneckReportTTL)
	}
}

// NoteStarved records that the window pool (the memory that pays for the growth of flow-control windows) limits an address
// to which this incoming link sends. It does nothing unless by, the connection whose lock the caller holds, is the link's
// own.
func (r *Receiver) NoteStarved(by *transport.Conn) {
	if by == r.Conn() {
		r.tuningState().starvedUntil = by.Now + bottleneckReportTTL
	}
}

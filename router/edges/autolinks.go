package edges

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/admission"
	"sluice/router/qd"
	"sluice/router/routes"
)

// autoLinks is the exchange of the addresses that have out auto-links (routes/autolinked.go).
type autoLinks struct {
	theirs  *routes.EdgeAutoLinks // nil before the edge router uses the connection
	unwatch func()                // nil unless it is told of the others
}

// beginAutoLinks is called for the links of that exchange. A standby connection has none.
func (e *Edge) beginAutoLinks(r *admission.Request) {
	x, tenant, older := e.autoLinks, string(r.Tenant()), e.peer.Side.Subscribed == nil
	if x.theirs != nil {
		return
	}
	if x.theirs = e.Edges.Routes.EdgeConnected(e.conn.Remote().ContainerID, tenant, older); !older {
		x.unwatch = e.Edges.Routes.WatchAutoLinks(tenant, e.tracking.note)
	}
}

// learnAutoLinks answers the attach of the link on which the edge router tells of its own.
func (e *Edge) learnAutoLinks(r *admission.Request) transport.Link {
	e.beginAutoLinks(r)
	mayReceive := r.MayReceive()
	return links.NewControlReceiver(r.Attach, links.ControlReceiverOptions{
		Credit: confirmCredit, MaxMessageSize: autoLinkMessage,
		Deliver: func(m links.ControlMessage) {
			if key, has, err := qd.DecodeTracked(m.Bytes); err == nil {
				e.autoLinks.theirs.Learn(key, has, mayReceive)
			}
			m.Done(messaging.Accepted)
		},
	})
}

// autoLinkMessage is the most bytes of such a message, and what an edge router takes on its tracking link.
const autoLinkMessage = 64 << 10

func (x *autoLinks) close() {
	if x.unwatch != nil {
		x.unwatch()
	}
	if x.theirs != nil {
		x.theirs.Close()
	}
}

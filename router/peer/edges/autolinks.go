package edges

import (
	"sluice/amqp/messaging"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/broker/routes"
	"sluice/router/peer/admission"
	"sluice/router/wire/qd"
)

// autoLinks is the state with which this router and an edge router notify each other of the addresses that have out
// auto-links (routes/autolinked.go).
type autoLinks struct {
	theirs  *routes.EdgeAutoLinks // the edge router's addresses; nil before it uses the connection
	unwatch func()                // stops notifying the edge router; nil unless it is being notified
}

// beginAutoLinks starts the exchange of auto-link addresses, unless it has begun. It is called when a link for that
// exchange attaches. A standby connection has no such links.
func (e *Edge) beginAutoLinks(r *admission.Request) {
	x, tenant, dispatch := e.autoLinks, string(r.Tenant()), e.peer.Side.Subscribed == nil
	if x.theirs != nil {
		return
	}
	x.theirs = e.Edges.Routes.EdgeConnected(e.conn.Remote().ContainerID, tenant, dispatch)
	if !dispatch {
		x.unwatch = e.Edges.Routes.WatchAutoLinks(tenant, e.tracking.note)
	}
}

// learnAutoLinks answers the attach of the link on which the edge router reports the addresses of its own auto-links, and
// the status of its subscriptions.
func (e *Edge) learnAutoLinks(r *admission.Request) transport.Link {
	e.beginAutoLinks(r)
	e.beginSubscriptions(r)
	mayReceive := r.MayReceive()
	return links.NewControlReceiver(r.Attach, links.ControlReceiverOptions{
		Credit: confirmCredit, MaxMessageSize: autoLinkMessage,
		Deliver: func(m links.ControlMessage) {
			if key, has, err := qd.DecodeTracked(m.Bytes); err == nil && !e.learnSubscription(key) {
				e.autoLinks.theirs.Learn(key, has, mayReceive)
			}
			m.Done(messaging.Accepted)
		},
	})
}

// autoLinkMessage is the maximum size of an auto-link report, in bytes. An edge router accepts the same size on its
// tracking link.
const autoLinkMessage = 64 << 10

func (x *autoLinks) close() {
	if x.unwatch != nil {
		x.unwatch()
	}
	if x.theirs != nil {
		x.theirs.Close()
	}
}

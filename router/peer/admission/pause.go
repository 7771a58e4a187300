package admission

import (
	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

var errPaused = amqp.Errorf(amqp.CondDetachForced, "the settings of the address are being changed; attach the link again")

// awaitsResume postpones the attach of a client's sender while its address is paused for a change of
// its settings, and reports whether it has.
func (c *Client) awaitsResume(r *Request) bool {
	name := address.Parse(wanted(r.Attach), c.router.Identity)
	conn := r.Endpoint.Conn()
	if c.class != links.Endpoint || name.Class != address.Mobile {
		return false
	}
	withdrawn := false
	cancel := c.router.Table.Changes().Await(name.Text, func(resumed bool) {
		conn.Do(func(*transport.Conn) {
			switch {
			case withdrawn:
			case resumed:
				c.attach(r)
			case conn.Quirks().NeedsReconnect:
				links.ExpectReconnect(conn)
				conn.Close(amqp.Errorf(amqp.CondConnectionForced, "%s", errPaused.Description))
			default:
				r.Answer(nil, nil, errPaused)
			}
		})
	})
	if cancel == nil {
		return false
	}
	r.Endpoint.Withdrawn(func(transport.CloseCause) {
		withdrawn = true
		cancel()
	})
	return true
}

// pauses implements the interface of the field forward.Anonymous.Pauses.
type pauses struct{ router *Router }

func (p pauses) Any() bool { return p.router.Table.Changes().AnyPaused() }

func (p pauses) Name(to []byte) string {
	if name := address.Parse(string(to), p.router.Identity); name.Class == address.Mobile {
		return name.Text
	}
	return ""
}

func (p pauses) Await(name string, from *links.Receiver) *forward.Postponed {
	return p.router.Table.Changes().Postpones(name, from.Conn(), from.Peer().Router)
}

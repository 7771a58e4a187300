package admission

import (
	"strings"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// Replies to a client of an edge router get an Address of their own at the router where they enter the network. That Address
// counts the replies that the client has not taken (forward/replies.go), so a client that does not read delays no other
// client. It has the same next hop as the client's edge router, and is removed when it is not used.

// edgeClient returns the Address for replies to the edge router's client that text names. It returns nil if text is not such
// a reply address, or if there is no path to the edge router.
func (rt *Router) edgeClient(text string) *forward.Address {
	name, ok := address.Single(text)
	if !ok || name.Class != address.Edge || !name.IsReply() {
		return nil
	}
	if a := rt.Table.Find(name); a != nil {
		a.Visit() // first, so that the address does not expire before the caller uses it
	}
	return rt.follow(name, rt.edgeHop(name))
}

// edgeHop returns the next hop towards the client's edge router, or nil if there is none.
func (rt *Router) edgeHop(client address.Address) *links.Hop {
	id, _, _ := strings.Cut(client.Text, "/")
	if edge := rt.Table.Find(address.Address{Class: address.Edge, Text: id}); edge != nil {
		return edge.NextHop()
	}
	return nil
}

// follow makes hop the only destination of an address, and returns the address unless hop is nil.
func (rt *Router) follow(name address.Address, hop *links.Hop) (led *forward.Address) {
	var old *links.Hop
	a := rt.Table.Find(name)
	if a != nil {
		old = a.NextHop()
	}
	if hop != nil {
		if hop == old {
			return a
		}
		led = rt.Table.Lead(name, forward.Far{Hop: hop, Cost: 1})
		led.Visit()
	}
	if old != nil {
		a.DropFar(old)
	}
	return led
}

// Reroute updates the next hop of a after a change of path, if a is the reply address of an edge router's client. It is
// called once a second, and with stopped set when the router has ended.
func (rt *Router) Reroute(a *forward.Address, stopped bool) {
	if !a.Visited() {
		return
	}
	switch name, _ := address.ParseKey(a.Key); {
	case rt.Identity.Edge, name.Class != address.Edge, !name.IsReply():
	case stopped:
		rt.follow(name, nil)
	default:
		rt.follow(name, rt.edgeHop(name))
	}
}

package admission

import (
	"strings"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

// Replies to a client at an edge router have an address of their own where they enter the network,
// which counts what that client has not taken (forward/replies.go). So one that reads nothing keeps
// nobody else waiting. The address takes the path of its edge router, and goes when it is not used.

// edgeClient returns that address, if text names such a client and there is a path; nil otherwise.
func (rt *Router) edgeClient(text string) *forward.Address {
	name, ok := address.Single(text)
	if !ok || name.Class != address.Edge || !name.IsReply() {
		return nil
	}
	if a := rt.Table.Find(name); a != nil {
		a.Visit() // first, so that it does not end between here and its use
	}
	return rt.follow(name, rt.edgeHop(name))
}

// edgeHop leads to the client's edge router; nil if nothing does.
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

// Reroute has a follow a change of path, if it is the address of a client at an edge router. It is
// called once a second, and with stopped when the router has ended.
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

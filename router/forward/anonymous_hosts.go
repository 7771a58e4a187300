package forward

import (
	"bytes"
	"slices"

	"sluice/links"
	"sluice/router/address"
)

// This file makes an anonymous link a guest of the addresses that it sends to (address_guests.go). It runs under the lock of the link's
// connection.

// A host is an address that an anonymous link has sent to.
type host struct {
	name  string   // as the messages have it
	found *Address // the latest result of Anonymous.Lookup for it, unless that has led to the uplink
	joins *Address // the address of which the link is a guest; nil if it is not an ordinary one
}

// hostBytes is the memory of a host besides its name, which its link's connection pays for. It includes an address that exists only for
// its guests, and at an edge router the link of that address.
const hostBytes = 2 << 10

// visit makes r a guest of the address that d names, for which Lookup has returned a.
func (n *Anonymous) visit(a *Address, r *links.Receiver, d *links.Delivery) {
	for i := range n.hosts {
		if n.hosts[i].found == a {
			return
		}
	}
	if a.resolves() || d.FailsFast() {
		return
	}
	if a.class() != address.Mobile {
		if isReply := bytes.HasPrefix(bytes.TrimPrefix(d.To(), []byte("amqp:/")), []byte("_")); isReply || a.Key != uplinkKey {
			return
		}
		a = nil
	}
	switch i := slices.IndexFunc(n.hosts, func(h host) bool { return h.name == string(d.To()) }); {
	case i >= 0 && a != nil:
		n.join(&n.hosts[i], a, d)
	case i >= 0:
	case len(n.hosts) == maxHosts:
		n.leaveHosts(r)
	case r.Conn().Holder().CanSpare(0):
		n.hosts = append(n.hosts, host{name: string(d.To())})
		r.Conn().Holder().Reserve(hostBytes + int64(len(d.To())))
		n.join(&n.hosts[len(n.hosts)-1], a, d)
	}
}

// join makes the link of d a guest of the address that now has the name of h, unless d is for a JMS topic. A change of the configuration
// may have replaced the previous address.
func (n *Anonymous) join(h *host, found *Address, d *links.Delivery) {
	r, previous := d.From(), h.joins
	h.found, h.joins = found, nil
	if !sentToTopic(d) {
		h.joins = n.Host(h.name)
	}
	if h.joins != nil {
		h.joins.addGuest(r)
	}
	if previous != nil && previous != h.joins {
		previous.removeGuest(r, r.Conn())
	}
}

// leaveHosts ends the link's stay at all addresses, for good.
func (n *Anonymous) leaveHosts(r *links.Receiver) {
	hosts := n.hosts
	n.hosts, n.Host = nil, nil
	for _, h := range hosts {
		r.Conn().Holder().Reserve(-hostBytes - int64(len(h.name)))
		if h.joins != nil {
			h.joins.removeGuest(r, r.Conn())
		}
	}
}

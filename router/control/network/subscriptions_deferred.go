package network

import (
	"time"

	"sluice/router/address/subscription"
	"sluice/router/forward/lasting"
)

// A named subscription takes far more memory than the key that states its status. A router whose memory for subscriptions is used up
// keeps only the key, treats the subscription as omitted, and learns it when there is room.

// relearnInterval is how often the router tries that.
const relearnInterval = time.Second

// deferredStatus has the status keys that wait for room. The zero value is empty.
type deferredStatus struct {
	keys    map[statusKey]struct{}
	omitted *lasting.OmissionList
	triedAt time.Time
}

func (d *deferredStatus) add(id statusKey, s *subscription.Spec, all *lasting.Omissions) {
	if d.keys == nil {
		d.keys, d.omitted = make(map[statusKey]struct{}), all.NewList()
	}
	d.keys[id] = struct{}{}
	d.omitted.Add(id.router+" "+id.key, s)
}

func (d *deferredStatus) remove(id statusKey) {
	if _, has := d.keys[id]; !has {
		return
	}
	delete(d.keys, id)
	d.omitted.Remove(id.router + " " + id.key)
	if len(d.keys) == 0 {
		d.omitted.Close()
		d.keys, d.omitted = nil, nil
	}
}

// hasRoomFor reports whether the router knows the subscription already, or has the memory to learn it.
func (n *Network) hasRoomFor(s *subscription.Spec) bool {
	return n.ledger == nil || !n.ledger.NamedFull() || n.cfg.Table.Topics.Roster.Known(s.Name()) != 0
}

// learnDeferred applies the deferred keys for which there is room now.
func (n *Network) learnDeferred(now time.Time) {
	if len(n.deferred.keys) == 0 || now.Sub(n.deferred.triedAt) < relearnInterval {
		return
	}
	n.deferred.triedAt = now
	for id := range n.deferred.keys {
		if s, _, _ := lasting.ParseKey(id.key); n.hasRoomFor(&s) {
			n.learnStatus(id.key, id.router, true)
			if _, learnt := n.statusKeys[id]; learnt { // a client may have taken the room meanwhile
				n.deferred.remove(id)
			}
		}
	}
}

package network

import (
	"sluice/router/address/subscription"
	"sluice/router/control/mesh"
	"sluice/router/forward/lasting"
)

// Interior routers announce the status of named subscriptions as keys (package lasting), with mesh.TreatmentFlood, which no client
// can cause.

// A statusKey is such a key of another router.
type statusKey struct{ router, key string }

// announceStatus is the lasting.Watcher of an interior router.
func (n *Network) announceStatus(name string, old, now lasting.View) {
	if old.Own == now.Own {
		return
	}
	n.mu.Lock()
	if old.Own != 0 {
		n.near[lasting.Key(name, old.Own)] = nearness{}
	}
	if now.Own != 0 {
		n.near[lasting.Key(name, now.Own)] = nearness{has: true, treatment: mesh.TreatmentFlood}
	}
	n.mu.Unlock()
	n.poke()
}

// learnStatus reports whether a key that another router begins or ceases to announce is the status of a subscription, and applies it
// if so.
func (n *Network) learnStatus(key, router string, on bool) bool {
	s, status, is := lasting.ParseKey(key)
	id := statusKey{router, key}
	if !on {
		n.deferred.remove(id)
	}
	if _, known := n.statusKeys[id]; !is || known == on {
		return is
	}
	if on && status.Has(lasting.Exists) && !n.hasRoomFor(&s) {
		n.deferred.add(id, &s, &n.cfg.Table.Topics.Omissions)
		return true
	}
	status &= lasting.Announced | lasting.Declared
	if on {
		n.statusKeys[id] = struct{}{}
		n.cfg.Table.Topics.Hear(s.Name(), lasting.FromMesh, 0, status)
	} else {
		delete(n.statusKeys, id)
		n.cfg.Table.Topics.Hear(s.Name(), lasting.FromMesh, status, 0)
	}
	return true
}

// omittedKeys implements mesh.Omitted. It passes on the keys that stand for named subscriptions.
type omittedKeys struct {
	*lasting.OmissionList
	roster *lasting.Roster
}

// Add implements mesh.Omitted.
func (o omittedKeys) Add(key string) {
	s, status, isStatus := lasting.ParseKey(key)
	if isStatus && (!status.Has(lasting.Exists) || o.roster.Known(s.Name()).Has(lasting.Exists)) {
		return // it has ended, or the router makes its jobs anyway
	}
	if !isStatus { // without the announcement of a worker, the router could not deliver the jobs
		s, _ = subscription.ParseKey(key)
	}
	if s.Share != "" {
		o.OmissionList.Add(key, &s)
	}
}

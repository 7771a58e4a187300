package network

import (
	"container/list"
	"encoding/binary"
	"slices"
	"time"

	"sluice/amqp/clock"
	"sluice/router/address"
	"sluice/router/control/mesh"
	"sluice/router/forward"
	"sluice/router/shrink"
	"sluice/router/table"
)

// A remote address is dormant until somebody uses it here (table.Dormant). Only then has it a reach.
//
//	announced ─► dormant ─► woken by the data plane ─► adopted by Run ─► reach
//	                ▲                                                      │
//	                └───────────── suspended, when many are idle ──────────┘

// A route is what the dormant addresses of the same routers have in common. Only users changes.
type route struct {
	table.Dormant
	network *Network
	routers []location
	id      string
	users   int // owned by Run
}

// dormancy is owned by Run.
type dormancy struct {
	routes    map[string]*route // by id
	maxRoutes int               // see shrink.Map
	count     int               // addresses, with those that are woken and not adopted
	id        []byte            // scratch

	pending []change // in their order

	awake   list.List // of *reach that may become dormant, in the order in which they are examined
	used    int       // of them, those that had other users when they were examined last
	arrived int       // since the last round
}

// A change says that a router has an address, or no longer has.
type change struct {
	key string
	location
	gone bool
}

// A wokenAddress waits for Run to adopt it.
type wokenAddress struct {
	reach *reach
	route *route
}

// Far implements table.Route.
func (r *route) Far(d forward.Distribution) []forward.Far {
	return r.network.ways.Load().wanted(&reach{name: address.Address{Class: address.Mobile}, anycast: d != forward.Multicast, routers: r.routers})
}

// Wake implements table.Route. It reads the ways under the lock, so Run adopts it after any change of them that it has missed.
func (r *route) Wake(name address.Address, a *forward.Address) []forward.Far {
	n := r.network
	defer n.poke()
	n.mu.Lock()
	defer n.mu.Unlock()
	far := r.Far(a.Distribution)
	n.woken = append(n.woken, wokenAddress{&reach{name: name, routers: slices.Clone(r.routers), address: a, far: far}, r})
	return far
}

// adoptWoken takes over the addresses that the data plane has woken.
func (n *Network) adoptWoken() {
	n.mu.Lock()
	woken := n.woken
	n.woken = nil
	n.mu.Unlock()
	for _, w := range woken {
		a := w.reach.address
		n.dormant.release(w.route)
		w.reach.awakeUntil = clock.Now() + minAwake
		n.keep(a.Key, w.reach)
		n.apply(a.Key)
		a.Forsake()
	}
}

// keep enters the reach of an address that is not dormant.
func (n *Network) keep(key string, r *reach) {
	if n.reach[key] = r; table.MayBeDormant(key) {
		r.awake = n.dormant.awake.PushBack(r)
		n.dormant.arrived++
	}
}

// forget undoes keep.
func (n *Network) forget(key string, r *reach) {
	delete(n.reach, key)
	n.reach = shrink.Map(n.reach, &n.maxReach)
	if r.awake != nil {
		n.dormant.setUsed(r, false)
		n.dormant.awake.Remove(r.awake)
	}
}

func (d *dormancy) setUsed(r *reach, used bool) {
	switch {
	case used && !r.used:
		d.used++
	case r.used && !used:
		d.used--
	}
	r.used = used
}

// acquireRoute returns the route of addresses that are at these routers, and counts a user. It keeps no reference to routers.
func (n *Network) acquireRoute(routers []location, t forward.Treatment, configured forward.Distribution) *route {
	d := &n.dormant
	d.id = append(d.id[:0], byte(t.Distribution), byte(configured), t.Ingress, t.Egress, flag(t.Topic), flag(t.Fallback))
	for _, l := range routers {
		d.id = append(binary.AppendUvarint(append(d.id, byte(l.treatment)), uint64(len(l.router))), l.router...)
	}
	r := d.routes[string(d.id)]
	if r == nil {
		r = &route{network: n, routers: slices.Clone(routers), id: string(d.id)}
		r.Dormant = table.Dormant{Treatment: table.Shape(t), Configured: configured, Announced: distributions(routers), Route: r}
		d.routes[r.id] = r
	}
	r.users++
	d.count++
	return r
}

func flag(set bool) byte {
	if set {
		return 1
	}
	return 0
}

// release counts a user less. R may be nil.
func (d *dormancy) release(r *route) {
	if r == nil {
		return
	}
	d.count--
	if r.users--; r.users == 0 {
		delete(d.routes, r.id)
		d.routes = shrink.Map(d.routes, &d.maxRoutes)
	}
}

// add notes that a router has an address.
func (n *Network) add(o mesh.RemoteAdd) {
	n.dormant.pending = append(n.dormant.pending, change{key: o.Key, location: location{o.Router, o.Treatment}})
}

// remove notes that it has not.
func (n *Network) remove(key, router string) {
	n.dormant.pending = append(n.dormant.pending, change{key: key, location: location{router: router}, gone: true})
}

// changesAtOnce is how many changes are made before anything else is done, in some milliseconds. More are made while
// very many wait, which bounds those.
const changesAtOnce = 32 << 10

// makeChanges makes some of the pending changes, and reports whether that were all.
func (n *Network) makeChanges() bool {
	d := &n.dormant
	count := min(len(d.pending), max(changesAtOnce, len(d.pending)/8))
	for _, c := range d.pending[:count] {
		n.makeChange(c)
	}
	if d.pending = d.pending[count:]; len(d.pending) == 0 {
		d.pending = nil
	}
	return d.pending == nil
}

func (n *Network) makeChange(c change) {
	name, ok := address.ParseKey(c.key)
	if !ok || !announceable(name) || table.MayBeDormant(c.key) && n.changeDormant(name, c) {
		return
	}
	r := n.reach[c.key]
	switch {
	case r == nil && c.gone:
		return
	case r == nil:
		r = &reach{name: name}
		n.keep(c.key, r)
	}
	r.routers = c.applyTo(r.routers)
	n.fresh[c.key] = struct{}{}
}

func (c *change) applyTo(routers []location) []location {
	routers = slices.DeleteFunc(routers, func(l location) bool { return l.router == c.router })
	if !c.gone {
		routers = append(routers, c.location)
	}
	return routers
}

// changeDormant makes a change if the address is dormant, or is new and can be. Otherwise it returns false, and a
// known address has its reach.
func (n *Network) changeDormant(name address.Address, c change) bool {
	if n.summaries.remote[summaryOwner{c.router, c.key}] != nil {
		n.wakeAddress(name)
		return false
	}
	a, old := n.cfg.Table.Peek(name)
	if old == nil {
		if n.adoptWoken(); a != nil || n.reach[c.key] != nil {
			return false
		}
	}
	var before, after *route
	var buffer [4]location
	routers := buffer[:0]
	if old != nil {
		before = old.Route.(*route)
		routers = append(routers, before.routers...)
	}
	var next *table.Dormant
	if routers = c.applyTo(routers); len(routers) > 0 {
		if old != nil {
			after = n.acquireRoute(routers, old.Treatment, old.Configured)
		} else {
			rule, explicit := n.cfg.Treatment(name)
			after = n.acquireRoute(routers, announcedTreatment(rule, explicit, routers), rule.Distribution)
		}
		next = &after.Dormant
	}
	if !n.cfg.Table.SwapDormant(name, old, next) { // somebody has begun to use it
		n.dormant.release(after)
		n.adoptWoken()
		return false
	}
	n.dormant.release(before)
	return true
}

// wakeAddress gives an address its reach if it is dormant.
func (n *Network) wakeAddress(name address.Address) {
	n.cfg.Table.Find(name)
	n.adoptWoken()
}

const (
	// keptAwake is how many addresses without links keep their counters for as long as they are announced.
	keptAwake = 10_000
	// minAwake spares an address that gets a message now and then the cost of waking for each.
	minAwake = int64(30 * time.Second)
	// examinedAtOnce is how many addresses are examined in a round, besides some for each that has arrived.
	examinedAtOnce  = 256
	examinedPerWake = 4
)

// suspendIdle bounds the addresses that no link pays for: those that anonymous senders have woken, or whose links have left.
// Beyond keptAwake they become dormant when they are idle after minAwake, and beyond their share of the memory as soon as
// they hold none. Messages that they hold are charged to their senders.
func (n *Network) suspendIdle() {
	d := &n.dormant
	affordable, now := n.remote.MaxAwake(), clock.Now()
	kept := min(keptAwake, affordable)
	left := min(d.awake.Len(), examinedAtOnce+examinedPerWake*d.arrived)
	for d.arrived = 0; left > 0 && d.awake.Len() > kept; left-- {
		r := d.awake.Front().Value.(*reach)
		d.awake.MoveToBack(r.awake)
		if urgent := d.awake.Len()-d.used > affordable; urgent || now >= r.awakeUntil {
			n.suspend(r, urgent)
		}
	}
	n.remote.SetAwake(d.awake.Len() - d.used)
}

// suspend makes an address dormant if it can be.
func (n *Network) suspend(r *reach, urgent bool) {
	key := r.address.Key
	if slices.ContainsFunc(r.routers, func(l location) bool { return n.summaries.remote[summaryOwner{l.router, key}] != nil }) {
		n.dormant.setUsed(r, true)
		return
	}
	suspended, used := n.cfg.Table.Suspend(r.name, r.address, len(r.far), urgent, func(configured forward.Distribution) *table.Dormant {
		return &n.acquireRoute(r.routers, r.address.Control().Treatment(), configured).Dormant
	})
	if n.dormant.setUsed(r, used); suspended {
		n.forget(key, r)
	}
}

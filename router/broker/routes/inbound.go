package routes

import (
	"sluice/router/address"
	"sluice/router/address/reserved"
	"sluice/router/wire"
)

// Each message of an anonymous link may be for a link route, so that question has to be cheap. It is answered from an
// immutable copy of the patterns. An interior router sends its patterns to its edge routers, so that they need not ask it
// about addresses that match none.

// inbound are the patterns of routes on which clients send.
type inbound struct {
	patterns address.Tree[*place]
	partial  bool // an edge router has not got the complete list of its interior router's patterns
}

// A watcher sends changes of the inbound patterns to an edge router.
type watcher struct {
	notify func(key string, has bool)
}

// AnyInbound reports whether MayRoute can be true.
func (t *Table) AnyInbound() bool {
	in := t.snapshot()
	return in.partial || in.patterns.Len() > 0
}

// MayRoute reports whether Attach may take on a link on which a client sends to the address. It takes no lock.
func (t *Table) MayRoute(text string) bool {
	name := address.Parse(text, t.Self)
	if name.Text == "" || !reserved.Routable(name) {
		return false
	}
	in := t.snapshot()
	if in.partial {
		return true
	}
	_, matches := in.patterns.Match(name.Text)
	return matches
}

func (t *Table) snapshot() *inbound {
	if in := t.inbound.Load(); in != nil {
		return in
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if in := t.inbound.Load(); in != nil {
		return in
	}
	in := &inbound{*t.trees[In].Clone(), t.beyond.partial}
	t.beyond.patterns.All(func(p address.Pattern, _ *place) bool {
		in.patterns.Insert(p, nil)
		return true
	})
	t.inbound.Store(in)
	return in
}

// changed notes that the table has got or lost a pattern. It is called under mu.
func (t *Table) changed(d Direction, p address.Pattern, has bool) {
	if d != In {
		return
	}
	t.inbound.Store(nil)
	for w := range t.watchers {
		w.notify(wire.KeyInbound+p.String(), has)
	}
}

// Watch calls notify with the keys of the inbound patterns: at once for the existing patterns, followed by a key that ends
// the list, and then for each change until cancel is called. Notify runs under the table's lock. An edge router passes the
// keys to LearnBeyond.
func (t *Table) Watch(notify func(key string, has bool)) (cancel func()) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.trees[In].All(func(p address.Pattern, _ *place) bool {
		notify(wire.KeyInbound+p.String(), true)
		return true
	})
	notify(wire.KeyInbound, true)
	w := &watcher{notify}
	put(&t.watchers, w, struct{}{})
	return func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		delete(t.watchers, w)
	}
}

// ResetBeyond is called when an edge router has a new uplink or has lost it. It forgets the patterns that were learned over
// the uplink, and puts the auto-links that were learned there in doubt.
func (t *Table) ResetBeyond(connected bool) {
	if t == nil {
		return
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	t.beyond = inbound{partial: connected}
	uplink := claimant{kind: uplinkRouter}
	t.autoLinks.connect(uplink, -1)
	if connected { // there is one uplink at a time
		t.autoLinks.connect(uplink, 1)
	}
	t.inbound.Store(nil)
}

// LearnBeyond records a pattern or an auto-link that the interior router has announced or withdrawn over the uplink. It
// returns false if the key is about something else.
func (t *Table) LearnBeyond(key string, has bool) bool {
	d, p, ok := ParseKey(key)
	if t == nil || (key != wire.KeyInbound && (!ok || d != In)) {
		return false
	}
	t.mu.Lock()
	defer t.mu.Unlock()
	if text, is := parseAutoLinkKey(key); is {
		t.setClaim(claimant{kind: uplinkRouter}, text, has)
		return true
	}
	switch {
	case key == wire.KeyInbound:
		t.beyond.partial = false
	case has:
		t.beyond.patterns.Insert(p, nil)
	default:
		t.beyond.patterns.Remove(p)
	}
	t.inbound.Store(nil)
	return true
}

package links

import "sluice/amqp/transport"

// Withheld is the set of a router's ended links whose messages wait at a fence (topic_fence.go). Their connections may have ended too,
// so a shutdown finds them only here. The zero value is ready for use. It is safe for concurrent use.
type Withheld struct {
	mu       mutex[Withheld]
	links    map[*detachedLink]*transport.Conn
	released bool
}

// withheldOf returns the set for the links of conn, or nil if conn belongs to a service of the router.
func withheldOf(conn *transport.Conn) *Withheld {
	if l := LedgerOf(conn); l != nil {
		return &l.Withheld
	}
	return nil
}

// Any reports whether some messages are still withheld.
func (w *Withheld) Any() bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return len(w.links) > 0
}

// Release has all withheld messages forwarded soon, and keeps later ones from being withheld.
func (w *Withheld) Release() {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.released {
		return
	}
	w.released = true
	for d, conn := range w.links {
		conn.After(0, func(*transport.Conn) { d.release() })
	}
}

// add reports whether the messages of d may be withheld, and if so adds d. A nil w is allowed.
func (w *Withheld) add(d *detachedLink) bool {
	if w == nil {
		return true
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.released {
		return false
	}
	if w.links == nil {
		w.links = make(map[*detachedLink]*transport.Conn)
	}
	w.links[d] = d.r.Conn()
	return true
}

// remove is called when the messages of d have been forwarded. A nil w is allowed.
func (w *Withheld) remove(d *detachedLink) {
	if w == nil {
		return
	}
	w.mu.Lock()
	defer w.mu.Unlock()
	delete(w.links, d)
	if len(w.links) == 0 {
		w.links = nil
	}
}

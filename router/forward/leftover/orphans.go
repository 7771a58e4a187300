package leftover

import "sluice/amqp/transport"

// An Orphan is work that goes on after its client has gone, and has to end with the router.
type Orphan interface {
	// Abandon ends it, and counts the messages that are lost. It is called under the lock of the client's connection.
	Abandon()
}

// Adopt registers o, so that Close abandons it unless Disown is called first. The connection is that of its client.
func (a Account) Adopt(o Orphan, conn *transport.Conn) {
	if l := a.ledger; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		if l.orphans == nil {
			l.orphans = make(map[Orphan]*transport.Conn)
		}
		l.orphans[o] = conn
	}
}

// Disown unregisters an Orphan that has ended.
func (a Account) Disown(o Orphan) {
	if l := a.ledger; l != nil {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.orphans, o)
	}
}

// Close abandons all orphans. It is called under no lock, when the connections of the router have ended.
func (l *Ledger) Close() {
	l.mu.Lock()
	orphans := l.orphans
	l.orphans = nil
	l.closed = true
	if l.sweep != nil {
		l.sweep.Stop()
	}
	l.mu.Unlock()
	for o, conn := range orphans {
		conn.Do(func(*transport.Conn) { o.Abandon() })
	}
}

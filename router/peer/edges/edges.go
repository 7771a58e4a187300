package edges

import (
	"time"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/base/lock"
	"sluice/router/forward"
	"sluice/router/peer/admission"
	"sluice/router/wire/qd"
)

const (
	// silence is how long an edge router may be silent before this router checks whether it has
	// failed over. It sends a heartbeat every 2 s.
	silence = 2500 * time.Millisecond
	// doubt is how long one may be silent before another connection with its id is
	// taken for its next: twice the interval.
	doubt = 4 * time.Second
)

// Edges are the edge routers that are connected to this router.
type Edges struct {
	*admission.Router
	// Started is when this router has started.
	Started time.Time

	mu    lock.Mutex[Edges] // guards the fields below
	conns map[*Edge]struct{}
	byID  map[string]*Edge // those with a downlink
}

func (es *Edges) add(e *Edge) {
	es.mu.Lock()
	defer es.mu.Unlock()
	if es.conns == nil {
		es.conns, es.byID = make(map[*Edge]struct{}), make(map[string]*Edge)
	}
	es.conns[e] = struct{}{}
}

func (es *Edges) remove(e *Edge) {
	es.mu.Lock()
	defer es.mu.Unlock()
	delete(es.conns, e)
	if e.router != "" && es.byID[e.router] == e {
		delete(es.byID, e.router)
	}
}

// claim makes e the edge router with this id, unless there is another.
func (es *Edges) claim(e *Edge, id string) *amqp.Error {
	es.mu.Lock()
	defer es.mu.Unlock()
	if e.router != "" {
		return amqp.Errorf(amqp.CondNotAllowed, "the edge router %q attached a second link to receive its messages, but may have only one on a connection", e.router)
	}
	old := es.byID[id]
	if old != nil && old != e {
		silent := old.silent(time.Now())
		same := e.instance != 0 && e.instance == old.instance
		if !same && silent < doubt {
			return amqp.Errorf(amqp.CondNotAllowed, "another edge router with the id %q is connected from %s; each edge router must have its own id", id, old.Address)
		}
		old.end(amqp.Errorf(amqp.CondConnectionForced, "a newer connection of the edge router %q, from %s, has replaced this one", id, e.Address))
	}
	e.router, es.byID[id] = id, e
	return nil
}

// Check gives up silent edge routers that have failed over. Others are left to the idle timeout,
// so that their messages outlast a stall. It also updates ActiveSet.EdgeRTT, and is called about once a second.
func (es *Edges) Check(now time.Time) {
	es.mu.Lock()
	var silent []*Edge
	var rtt int64
	for _, e := range es.byID {
		rtt = max(rtt, e.conn.RTT())
		if e.beating.Load() && e.silent(now) > silence {
			silent = append(silent, e)
		}
	}
	es.mu.Unlock()
	es.Table.Configure(func(s *forward.ActiveSet) { s.EdgeRTT.Store(rtt) }) // which is safe while addresses are in use
	for _, e := range silent {
		switch {
		case es.elsewhere(e.router):
			e.end(amqp.Errorf(amqp.CondConnectionForced, "the edge router %q is silent, and now uses another interior router", e.router))
		case e.conn.Config().IdleTimeout == 0 && e.silent(now) >= qd.MaxStall:
			e.end(amqp.Errorf(amqp.CondConnectionForced, "the edge router %q has been silent for %v", e.router, qd.MaxStall))
		}
	}
}

// elsewhere reports whether another interior router announces the edge router.
func (es *Edges) elsewhere(id string) bool {
	a := es.Table.Find(address.Address{Class: address.Edge, Text: id})
	return a != nil && len(a.Far()) > 0
}

// active tells whether the edge router uses this connection.
func (es *Edges) active(e *Edge) bool {
	es.mu.Lock()
	defer es.mu.Unlock()
	return es.byID[e.router] == e
}

// Sides are those of the edge routers that use their connections.
func (es *Edges) Sides() (sides []*links.Side) {
	es.mu.Lock()
	defer es.mu.Unlock()
	for _, e := range es.byID {
		sides = append(sides, e.peer.Side)
	}
	return sides
}

// Counts are the numbers of connections that are used, and of the others.
func (es *Edges) Counts() (active, idle int) {
	es.mu.Lock()
	defer es.mu.Unlock()
	return len(es.byID), len(es.conns) - len(es.byID)
}

// Trim detaches idle links for streams.
func (es *Edges) Trim(keep int) {
	es.mu.Lock()
	var ways []*links.Way
	for e := range es.conns {
		ways = append(ways, e.way)
	}
	es.mu.Unlock()
	for _, w := range ways {
		w.Trim(keep)
	}
}

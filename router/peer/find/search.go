package find

import (
	"cmp"
	"context"
	"runtime"
	"time"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/forward"
	"sluice/router/forward/pending"
	"sluice/router/forward/table"
	"sluice/router/spool"
)

const (
	// A search takes at most one part in shareDivisor of the router's processors. The time for which it waits for the disk counts too.
	shareDivisor = 16
	// timeSlice is the work after which it pauses.
	timeSlice = time.Millisecond
)

// A Connection is one of the router's connections.
type Connection interface {
	// Do calls f under the lock of the connection.
	Do(f func(*transport.Conn))
	// Tenant returns the prefix of the peer's addresses. It is called under the lock.
	Tenant() string
	// Uncommitted visits the messages that the peer has received in open transactions. It is called under the lock.
	Uncommitted(visit func(links.HeldCopy))
}

// A Router is where a search looks.
type Router struct {
	id          string
	table       *table.Table
	spool       *spool.Spool
	connections func() []Connection
	turn        chan struct{} // one slot, so that all searches together keep to the share of the processors
}

// NewRouter returns the Router with this ID.
func NewRouter(id string, t *table.Table, s *spool.Spool, connections func() []Connection) *Router {
	return &Router{id: id, table: t, spool: s, connections: connections, turn: make(chan struct{}, 1)}
}

// Search returns where the router has messages with a message-id. The error says why there may be others.
func (r *Router) Search(ctx context.Context, messageID string) ([]Finding, error) {
	select {
	case r.turn <- struct{}{}:
		defer func() { <-r.turn }()
	case <-ctx.Done():
		return nil, ctx.Err()
	}
	found := &results{router: r.id}
	search := &links.Search{Matches: parseID(messageID).matches, Found: found.add}
	pace := newPacer(ctx)
	eachConnection := func(f func(Connection, *transport.Conn)) {
		for _, c := range r.connections() {
			c.Do(func(conn *transport.Conn) { f(c, conn) })
			pace()
		}
	}
	searchQueues := func() {
		r.table.Active(func(a *forward.Address) {
			a.Control().Search(search)
			pace()
		})
	}

	eachConnection(func(c Connection, conn *transport.Conn) {
		search.Unread(conn, c.Tenant())
		pending.Search(conn, search)
	})
	r.table.Topics.Search(search)
	before := found.matches
	searchQueues()
	eachConnection(func(c Connection, conn *transport.Conn) {
		search.Outgoing(conn)
		c.Uncommitted(search.Held)
	})
	if found.matches == before { // a receiver may have given the message back meanwhile
		found.skipsUnidentified = true
		searchQueues()
		found.skipsUnidentified = false
	}
	err := r.spool.Search(ctx, search, pace) // last, because it may take long
	return found.list(), cmp.Or(ctx.Err(), err, found.err)
}

// newPacer returns a function that pauses in proportion to the time since the last pause.
func newPacer(ctx context.Context) func() {
	factor := max(shareDivisor/float64(runtime.GOMAXPROCS(0))-1, 0)
	began := time.Now()
	return func() {
		worked := time.Since(began)
		if worked < timeSlice {
			return
		}
		select {
		case <-time.After(time.Duration(float64(worked) * factor)):
		case <-ctx.Done():
		}
		began = time.Now()
	}
}

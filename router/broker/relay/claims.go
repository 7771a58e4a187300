package relay

import (
	"slices"

	"sluice/amqp"
	"sluice/amqp/transport"
	"sluice/router/base/lock"
	"sluice/router/broker/tether"
)

// A Conflict says what a link does when another one uses its name at the next hop. For all values but Rename, the name
// belongs to a durable terminus, so the link first waits if the other link is already detaching.
type Conflict uint8

const (
	// Rename attaches the link under its alias.
	Rename Conflict = iota
	// Join also uses the alias. It is for a subscription that many clients share.
	Join
	// Replace detaches the other link: a client has come back before the router has noticed that
	// it had gone (§2.6.1).
	Replace
	// Refuse leaves the name to the other link: a JMS client ID is for one connection at a time.
	Refuse
	// Volatile is like Join, but a link that uses the alias asks for a source that is not durable. No later link could resume
	// a subscription under that name, so the broker would keep it for ever.
	Volatile
)

// Claims are the names of durable links. A name is claimed from before the attach until the next
// hop has answered the detach, on all connections to one broker. The zero value is empty, and it
// is safe for concurrent use.
type Claims struct {
	mu   lock.Mutex[Claims] // guards held, and the field waiting of each claim
	held map[claimKey]*claim
}

type claimKey struct {
	at   any // the pool, or the connection if it has none
	name string
	role amqp.Role

	tenant string // the result of end.tenant
}

type claim struct {
	key     claimKey
	holder  *end
	waiting []*end
}

// acquire claims a name for e, and returns nil. If another end holds the name, acquire adds e to the waiting ends and
// returns the holder.
func (cs *Claims) acquire(key claimKey, e *end) (rival *end) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	if c := cs.held[key]; c != nil {
		c.waiting = append(c.waiting, e)
		return c.holder
	}
	if cs.held == nil {
		cs.held = make(map[claimKey]*claim)
	}
	e.claim = &claim{key: key, holder: e}
	cs.held[key] = e.claim
	return nil
}

// release frees a name, and returns the ends that have waited for it.
func (cs *Claims) release(c *claim) []*end {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	delete(cs.held, c.key)
	return c.waiting
}

// dismiss stops e from waiting for a name.
func (cs *Claims) dismiss(c *claim, e *end) {
	cs.mu.Lock()
	defer cs.mu.Unlock()
	c.waiting = slices.DeleteFunc(c.waiting, func(o *end) bool { return o == e })
}

// claimName reports whether the far end may attach now. Otherwise it gets postAttach when the name
// is free, or postNameInUse.
func (e *end) claimName() bool {
	q := &e.relay.request
	// On a connection of the client's own, the broker decides about a takeover.
	if q.Conflict == Rename || (q.Conflict == Replace && e.relay.dedicated) {
		return true
	}
	key := claimKey{e.conn, q.Forward.Name, q.Forward.Role, e.tenant()}
	if q.Pool != nil {
		key.at = q.Pool
	}
	rival := q.Claims.acquire(key, e)
	if rival != nil {
		rival.conn.PostFunc(e.conn, func() { rival.contest(e) })
	}
	return rival == nil
}

// tenant returns the client's tenant if the next hop is a router to which the tenant is passed on, and otherwise "". Links
// of two tenants then do not compete for a name.
func (e *end) tenant() string {
	if c := e.relay.request.Client; c != nil && tether.Negotiated(e.conn) {
		return c.Tenant
	}
	return ""
}

// A namesake is a link that has the name that a new link wants.
type namesake interface {
	giveWay()
	tenant() string
}

// contest is called on the holder of a name, under the lock of its connection, when newcomer waits for that name. The holder
// gives way if the newcomer's Conflict is Replace. Otherwise the newcomer gets postNameInUse, unless the holder has ended.
func (e *end) contest(newcomer *end) {
	switch q := &newcomer.relay.request; {
	case e.state == ended: // it has released the name, or will
	case q.Conflict == Replace:
		e.giveWay()
	default:
		q.Claims.dismiss(e.claim, newcomer)
		e.conn.Tell(newcomer.conn, transport.Post{To: newcomer.post, Kind: postNameInUse})
	}
}

// nameInUse handles postNameInUse.
func (e *end) nameInUse() {
	if conflict := e.relay.request.Conflict; conflict == Join || conflict == Volatile {
		e.conn.InTurn(e.other.conn, e.open)
		return
	}
	e.fail(amqp.Errorf(amqp.CondResourceLocked,
		"another connection with the same client ID is using this durable subscription; close it, or give each connection its own client ID"))
}

// giveWay frees the link's name for another link. It detaches the link at the next hop without closing it, so that the
// terminus stays.
func (e *end) giveWay() {
	if e.state == ended {
		return
	}
	e.cause.Err = amqp.Errorf(amqp.CondStolen, "another link with the same name has replaced this link")
	if e.ep == nil {
		e.leave(false)
		return
	}
	e.detachAndWait(false, nil, func(transport.CloseCause) {})
}

// releaseName lets the ends that wait for the name of e try again.
func (e *end) releaseName() {
	if e.claim == nil {
		return
	}
	for _, next := range e.relay.request.Claims.release(e.claim) {
		next.conn.Post(transport.Post{To: next.post, Kind: postAttach})
		next.conn.Wake(nil)
	}
	e.claim = nil
}

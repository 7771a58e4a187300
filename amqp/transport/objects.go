package transport

// The memory of a peer's links and sessions.

const (
	// routerObjectsShare is the part of the pool that a router's links and sessions may take, however many of its messages wait.
	routerObjectsShare = 8
	// routerRefusedShare is the same for its links that were refused. A router may attach all of its links before it reads an answer.
	routerRefusedShare = 2
)

// refusesObjects reports whether the peer has too much memory for another link or session. A router is not refused for
// its messages: they need links and sessions for streams to leave.
func (c *Conn) refusesObjects() bool {
	h := c.cfg.Holder
	return h.Tight() && (!h.Router() || c.objects > h.Pool().Limit()/routerObjectsShare)
}

// ignoresRefusals reports whether the peer attaches one link after the other, and answers no detach.
func (c *Conn) ignoresRefusals() bool {
	h := c.cfg.Holder
	return c.refused > mostRefused && (!h.Router() || int64(c.refused)*refusedCost > h.Pool().Limit()/routerRefusedShare)
}

// Cost is how many bytes the connection's Holder is charged for a link that the peer has asked for.
func (e *Endpoint) Cost() int64 { return e.bytes }

// OnGone has f called once, when both ends have detached the link or its session has ended. That may be so
// already if the answer to the attach has been put off.
func (e *Endpoint) OnGone(f func()) {
	if e.state == endpointGone {
		f()
		return
	}
	e.onGone = f
}

// Reserve is OnGone for a link that the layer above bounds. Its Cost no longer uses up the peer's share (buffers.Holder.Reserve).
func (e *Endpoint) Reserve(onGone func()) {
	if e.state == endpointGone {
		onGone()
		return
	}
	h, n := e.Conn().cfg.Holder, e.bytes-1 // see Asked
	e.session.charge(-n)
	e.bytes -= n
	h.Reserve(n)
	e.OnGone(func() {
		h.Reserve(-n)
		onGone()
	})
}

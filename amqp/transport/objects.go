package transport

// Limits on the memory for a peer's links and sessions.

const (
	// routerObjectsShare divides the pool's limit to give the memory that a peer router's links and sessions may always
	// take, however many of its messages wait.
	routerObjectsShare = 8
	// routerRefusedShare divides the pool's limit to give the memory for a peer router's refused links. A router may attach
	// all of its links before it reads an answer.
	routerRefusedShare = 2
)

// refusesObjects reports whether the peer holds too much memory to get another link or session. A router is not refused
// because of its waiting messages, since streamed messages need links and sessions in order to leave.
func (c *Conn) refusesObjects() bool {
	h := c.cfg.Holder
	return h.Tight() && (!h.Router() || c.objects > h.Pool().Limit()/routerObjectsShare)
}

// ignoresRefusals reports whether the peer has too many refused links whose detach it has not answered.
func (c *Conn) ignoresRefusals() bool {
	h := c.cfg.Holder
	return c.refused > mostRefused && (!h.Router() || int64(c.refused)*refusedCost > h.Pool().Limit()/routerRefusedShare)
}

// Cost is how many bytes the connection's Holder is charged for a link that the peer has asked for.
func (e *Endpoint) Cost() int64 { return e.bytes }

// OnGone registers f to be called once, when both ends have detached the link or its session has ended. If that has already
// happened, which is possible when the answer to the attach was deferred, f is called at once.
func (e *Endpoint) OnGone(f func()) {
	if e.state == endpointGone {
		f()
		return
	}
	e.onGone = f
}

// Reserve is like OnGone, for a link that counts against a limit of the layer above. In addition, the link's Cost stops
// counting against the peer's share of memory (buffers.Holder.Reserve).
func (e *Endpoint) Reserve(onGone func()) {
	if e.state == endpointGone {
		onGone()
		return
	}
	h, n := e.Conn().cfg.Holder, e.bytes-1 // one byte stays, because Asked tests for a non-zero cost
	e.session.charge(-n)
	e.bytes -= n
	h.Reserve(n)
	e.OnGone(func() {
		h.Reserve(-n)
		onGone()
	})
}

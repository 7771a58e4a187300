package live

import "time"

const (
	// rationedPart divides the limit to give what rationed routers must hold before a receiver is blamed for that.
	rationedPart = 4
	// stoppedAfter is how long a receiver must have taken less than stoppedBytes to have stopped.
	stoppedAfter = 5 * time.Second
	stoppedBytes = 16 << 10
	// rationPatience is how long routers are rationed for a receiver that takes some messages.
	rationPatience = 30 * time.Second
)

// rationing is what the router's sweep remembers while other routers are rationed.
type rationing struct {
	since time.Time // zero while none is

	suspect *Connection // the receiver for which the most waits
	taken   uint64      // bytes that had been written to it at takenAt
	takenAt time.Time
}

func (r *rationing) note(rationed bool, now time.Time) {
	if !rationed {
		*r = rationing{}
	} else if r.since.IsZero() {
		r.since = now
	}
}

// blames reports whether c has stopped, or has had its time.
func (r *rationing) blames(c *Connection, now time.Time) bool {
	if taken := c.Driver.BytesOut.Load(); c != r.suspect || taken-r.taken >= stoppedBytes {
		r.suspect, r.taken, r.takenAt = c, taken, now
	}
	return now.Sub(r.takenAt) >= stoppedAfter || !r.since.IsZero() && now.Sub(r.since) >= rationPatience
}

// Rationed are the connections of routers that wait for a session window, because there is no memory for it.
func (st *State) Rationed() (list []*Connection) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for c := range st.throughput { // which has no clients
		if c.Role.BetweenRouters() && c.Driver.Conn().Withholding() {
			list = append(list, c)
		}
	}
	return list
}

// Blockers returns the client for which much of what the rationed routers have sent waits, if it has to go: it
// holds up the messages of all their clients.
func (st *State) Blockers() []*Connection {
	var held int64
	for _, c := range st.Rationed() {
		held += c.Driver.Conn().Holder().Held()
	}
	if held < st.Memory().Limit()/rationedPart {
		return nil
	}
	if r, found := st.stalledClient(st.waiting(), held/minorPart); found && st.rationing.blames(r.Connection, time.Now()) {
		return []*Connection{r.Connection}
	}
	return nil
}

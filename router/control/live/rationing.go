package live

import "time"

const (
	// A router is rationed while this router withholds its session window for lack of memory. A receiver is blamed for that
	// only if the rationed routers hold at least 1/rationedPart of the memory limit.
	rationedPart = 4
	// A receiver counts as stopped if less than stoppedBytes have been written to it for stoppedAfter.
	stoppedAfter = 5 * time.Second
	stoppedBytes = 16 << 10
	// rationPatience is how long routers may be rationed because of a receiver that is slow but has not stopped.
	rationPatience = 30 * time.Second
)

// rationing is the state that the router's sweep keeps while other routers are rationed.
type rationing struct {
	since time.Time // when rationing began; zero while no router is rationed

	suspect *Connection // the client for which the most bytes wait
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

// blames reports whether c has stopped taking messages, or routers have been rationed for rationPatience.
func (r *rationing) blames(c *Connection, now time.Time) bool {
	if taken := c.Driver.BytesOut.Load(); c != r.suspect || taken-r.taken >= stoppedBytes {
		r.suspect, r.taken, r.takenAt = c, taken, now
	}
	return now.Sub(r.takenAt) >= stoppedAfter || (!r.since.IsZero() && now.Sub(r.since) >= rationPatience)
}

// Rationed returns the connections of the routers whose session window is withheld because there is no memory for it.
func (st *State) Rationed() (list []*Connection) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for c := range st.throughput { // this map has the routers and brokers, but no clients
		if c.Role.BetweenRouters() && c.Driver.Conn().Withholding() {
			list = append(list, c)
		}
	}
	return list
}

// Blockers returns the client that must be closed to end the rationing of routers, if there is one. That is a stalled client
// for which a large part of the rationed routers' bytes wait, once rationing.blames returns true for it. Such a client holds
// up the messages of all clients of those routers.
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

package live

import (
	"fmt"
	"time"

	"sluice/router/control/live/internal/problems"
	"sluice/router/control/live/internal/refusals"
	"sluice/router/control/measure"
)

// throttled reports whether the connection currently gets no more memory. The argument exhausted says that the router has no
// memory left.
func (c *Connection) throttled(exhausted bool) bool {
	h := c.Driver.Conn().Holder()
	return h.Waits() || (exhausted && h.Tight()) || c.Driver.Conn().Withholding()
}

// stalledBytes is a measurement of the bytes that waited for the stalled receivers of each connection, by connection ID. It
// is immutable once it is stored in State.stalled.
type stalledBytes struct {
	at    time.Time
	bytes map[uint64]int64
}

func (st *State) measureStalled() *stalledBytes {
	s := &stalledBytes{bytes: map[uint64]int64{}}
	for _, r := range st.stalledReceivers(st.waiting()) {
		s.bytes[r.ID] = r.bytes
	}
	s.at = time.Now()
	st.stalled.Store(s)
	return s
}

// stalledFor returns the number of bytes that wait for the stalled receivers of c. It reuses a recent measurement, so that
// the rows of a management query share one pass over the addresses.
func (st *State) stalledFor(c *Connection) int64 {
	s := st.stalled.Load()
	if s == nil || time.Since(s.at) >= fresh {
		s = st.measureStalled()
	}
	return s.bytes[c.ID]
}

// ClosingForMemory records that the connections are about to be closed for lack of memory. Each is recorded as a refusal,
// and so is reported as a problem for refusals.Retention.
func (st *State) ClosingForMemory(list []*Connection) {
	if len(list) == 0 {
		return
	}
	stalled := st.measureStalled()
	large := st.Memory().Limit() / much
	for _, c := range list {
		name := problems.Short(c.name())
		used := c.Driver.Conn().Holder().Held()
		waiting := stalled.bytes[c.ID]
		why := "it was among the newest of too many connections"
		switch {
		case waiting >= max(used, large):
			why = fmt.Sprintf("%.1f MiB waited for its stalled receivers", float64(waiting)/(1<<20))
		case waiting > 0 && used <= large:
			why = "it was one of many stalled receivers"
		case used > large || !st.Memory().Crowded():
			why = fmt.Sprintf("it used %.1f MiB", float64(used)/(1<<20))
		}
		st.mu.Lock()
		if !c.closedForMemory { // record it only once, although it may take a while to end
			c.closedForMemory = true
			st.RecordRefusal(measure.Refusal{
				Kind: measure.ConnectionRefusal, User: name, Host: c.Host, Rule: refusals.Eviction, Reason: why,
			})
		}
		st.mu.Unlock()
	}
}

package live

import (
	"time"

	"sluice/amqp/clock"
	"sluice/amqp/transport"
	"sluice/router/control/config"
	"sluice/router/control/measure"
)

// throughputSamples is the number of calls of Watch that a throughput covers.
const throughputSamples = 4

type byteCount struct {
	at      time.Time
	in, out uint64
}

// A byteHistory holds a connection's latest byte counts, oldest first.
type byteHistory [throughputSamples]byteCount

func (c *Connection) byteCount(now time.Time) byteCount {
	return byteCount{now, c.Driver.BytesIn.Load(), c.Driver.BytesOut.Load()}
}

// toNeighbor reports whether the peer is a router or a broker. Only their throughput is sampled, because clients are too
// many.
func (c *Connection) toNeighbor() bool { return c.Role != config.RoleNormal }

func newByteHistory(start time.Time) *byteHistory {
	var h byteHistory
	for i := range h {
		h[i].at = start
	}
	return &h
}

func (st *State) sampleThroughput(now time.Time) {
	st.mu.Lock()
	defer st.mu.Unlock()
	for c, h := range st.throughput {
		copy(h[:], h[1:])
		h[len(h)-1] = c.byteCount(now)
	}
}

// flow measures the flow control of a connection.
func (st *State) flow(c *Connection) measure.Flow {
	var peer string
	var status transport.FlowStatus
	c.Driver.Do(func(tc *transport.Conn) { peer, status = tc.Remote().ContainerID, tc.FlowStatus(clock.Now()) })
	return st.flowOf(c, peer, status)
}

// flowOf adds the throughput of a connection to its status.
func (st *State) flowOf(c *Connection, peer string, status transport.FlowStatus) measure.Flow {
	f := measure.Flow{
		ID: c.ID, Role: string(c.Role), Peer: peer,
		RTT: status.RTT, ReceiveWindow: status.ReceiveWindow, Bottleneck: status.Bottleneck.String(),
	}
	st.mu.Lock()
	defer st.mu.Unlock()
	if h := st.throughput[c]; h != nil {
		first, last := h[0], c.byteCount(time.Now())
		seconds := max(last.at.Sub(first.at), time.Second).Seconds()
		f.RateIn = float64(last.in-first.in) / seconds
		f.RateOut = float64(last.out-first.out) / seconds
	}
	return f
}

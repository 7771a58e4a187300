package bubble

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
)

// SetRTT sets the round-trip time of the connections that routers make from now on.
func (m *Mesh) SetRTT(rtt time.Duration) { m.rtt.Store(int64(rtt)) }

// DialConn connects to the router's listener for a role, with a round-trip time. The
// caller must close the connection before the test ends.
func (r *Router) DialConn(role config.Role, rtt time.Duration) (net.Conn, error) {
	here, there := delayedPipe(rtt)
	if err := r.mesh.connect(r.ID+":"+string(role), there); err != nil {
		_, _ = here.Close(), there.Close()
		return nil, err
	}
	return here, nil
}

// maxSegments bounds what is in flight in one direction. It is well above the router's
// windows, so a delayed connection adds latency without limiting bandwidth.
const maxSegments = 1024

// A segment is the result of one read, in flight.
type segment struct {
	due  time.Time
	size int // 0 at the end of the stream
	data [32 << 10]byte
}

var segments = sync.Pool{New: func() any { return new(segment) }}

// A delayLine relays between two pipes until both outer ends are closed.
type delayLine struct {
	delay  time.Duration
	ended  atomic.Int32  // directions that have reached the end of their stream
	closed chan struct{} // closed when both have, so that no goroutine outlives the test
}

// delayedPipe returns a connection on which bytes take half of rtt in each direction.
func delayedPipe(rtt time.Duration) (a, b *amqptest.End) {
	if rtt == 0 {
		return amqptest.NewPipe(socketBytes)
	}
	a, innerA := amqptest.NewPipe(socketBytes)
	b, innerB := amqptest.NewPipe(socketBytes)
	l := &delayLine{delay: rtt / 2, closed: make(chan struct{})}
	for _, ends := range [][2]*amqptest.End{{innerA, innerB}, {innerB, innerA}} {
		inFlight := make(chan *segment, maxSegments)
		go l.read(ends[0], inFlight)
		go l.write(ends[1], inFlight)
	}
	return a, b
}

func (l *delayLine) read(from *amqptest.End, inFlight chan<- *segment) {
	for err := error(nil); err == nil; {
		s := segments.Get().(*segment)
		s.size, err = from.Read(s.data[:])
		s.due = time.Now().Add(l.delay)
		inFlight <- s
	}
	close(inFlight)
	if l.ended.Add(1) == 2 {
		close(l.closed)
	}
}

func (l *delayLine) write(to *amqptest.End, inFlight <-chan *segment) {
	for s := range inFlight {
		if wait := time.Until(s.due); wait > 0 {
			select {
			case <-time.After(wait):
			case <-l.closed:
			}
		}
		_, _ = to.Write(s.data[:s.size]) // bytes for a closed end are discarded
		segments.Put(s)
	}
	_ = to.CloseWrite()
}

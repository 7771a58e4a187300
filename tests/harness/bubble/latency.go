package bubble

import (
	"cmp"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sluice/amqp/amqptest"
	"sluice/router/control/config"
)

// A Link describes a simulated network path. Each connection over it has the full
// bandwidth in each direction. The zero Link is a direct pipe, which cannot stall.
type Link struct {
	RTT time.Duration
	// Bandwidth is in bits per second; 0 means unlimited.
	Bandwidth int64
	// SocketBytes is the size of the socket buffers; 0 means 1 MiB.
	SocketBytes int
	// Coalesces calls amqptest.End.CoalesceReads at both ends of a direct pipe.
	Coalesces bool

	stalledUntil [2]atomic.Int64 // Unix nanoseconds, for bytes from the dialling end and to it
	dropsUntil   atomic.Int64    // Unix nanoseconds
}

// Drop loses all packets for d, and returns immediately. As with TCP, each direction of each connection resumes at its own
// first retransmission after that, and the intervals between retransmissions double.
func (l *Link) Drop(d time.Duration) { l.dropsUntil.Store(time.Now().Add(d).UnixNano()) }

// Stall holds up all connections over the link for d, without losing bytes. It returns
// immediately.
func (l *Link) Stall(d time.Duration) {
	l.StallUpstream(d)
	l.stalledUntil[1].Store(time.Now().Add(d).UnixNano())
}

// StallUpstream is Stall for the bytes that the dialling end sends.
func (l *Link) StallUpstream(d time.Duration) { l.stalledUntil[0].Store(time.Now().Add(d).UnixNano()) }

// SetLink sets the link for the connections that routers make from now on.
func (m *Mesh) SetLink(l *Link) { m.link.Store(l) }

// SetLinkBetween is SetLink for the connections between two routers, and takes precedence.
func (m *Mesh) SetLinkBetween(a, b string, l *Link) {
	m.between.Store([2]string{a, b}, l)
	m.between.Store([2]string{b, a}, l)
}

// SetRTT is SetLink with unlimited bandwidth.
func (m *Mesh) SetRTT(rtt time.Duration) { m.SetLink(&Link{RTT: rtt}) }

// DialConn is DialLink with unlimited bandwidth.
func (r *Router) DialConn(role config.Role, rtt time.Duration) (net.Conn, error) {
	return r.DialLink(role, &Link{RTT: rtt})
}

// DialLink connects to the router's listener for a role. The caller must close the
// connection before the test ends.
func (r *Router) DialLink(role config.Role, l *Link) (net.Conn, error) {
	here, there := l.Pipe()
	if err := r.mesh.connect(r.ID+":"+string(role), there); err != nil {
		_, _ = here.Close(), there.Close()
		return nil, err
	}
	return here, nil
}

const (
	// maxSegments bounds what is in flight in one direction: 32 MiB, which covers the
	// bandwidth-delay product of 1 Gbit/s at an RTT of 500 ms.
	maxSegments = 1024
	// packetBytes is the smallest unit in which a saturated link delivers.
	packetBytes = 1448
)

// A segment is the result of one read, in flight.
type segment struct {
	due  time.Time
	size int // 0 at the end of the stream
	data [32 << 10]byte
}

var segments = sync.Pool{New: func() any { return new(segment) }}

// A delayLine relays between two pipes until both outer ends are closed.
type delayLine struct {
	*Link
	closed chan struct{} // closed when both outer ends are, so that no goroutine outlives the test
}

// Pipe returns a connection over the link. The caller must close both ends.
func (l *Link) Pipe() (a, b *amqptest.End) {
	if l == nil {
		l = new(Link)
	}
	size := cmp.Or(l.SocketBytes, socketBytes)
	if l.RTT == 0 && l.Bandwidth == 0 {
		a, b = amqptest.NewPipe(size)
		if l.Coalesces {
			a.CoalesceReads()
			b.CoalesceReads()
		}
		return a, b
	}
	a, innerA := amqptest.NewPipe(size)
	b, innerB := amqptest.NewPipe(size)
	if l.Bandwidth > 0 {
		a.SimulateSendQueue()
		b.SimulateSendQueue()
	}
	line := &delayLine{Link: l, closed: make(chan struct{})}
	for i, ends := range [][2]*amqptest.End{{innerA, innerB}, {innerB, innerA}} {
		inFlight := make(chan *segment, maxSegments)
		go line.read(ends[0], inFlight, &l.stalledUntil[i])
		go line.write(ends[1], inFlight, &l.stalledUntil[i])
	}
	go func() {
		a.AwaitCloseWrite()
		b.AwaitCloseWrite()
		close(line.closed)
	}()
	return a, b
}

func (l *delayLine) read(from *amqptest.End, inFlight chan<- *segment, stalledUntil *atomic.Int64) {
	for err := error(nil); err == nil; {
		s := segments.Get().(*segment)
		size := int64(len(s.data))
		if l.Bandwidth > 0 {
			size = min(size, max(packetBytes, l.Bandwidth/8/500)) // 2 ms
		}
		s.size, err = from.Read(s.data[:size])
		l.awaitStall(stalledUntil)
		l.retransmit()
		var transmit time.Duration
		if l.Bandwidth > 0 {
			// The lower bound keeps many small writes from reaching maxSegments.
			transmit = max(time.Duration(int64(s.size)*8e9/l.Bandwidth), l.RTT/2/maxSegments)
		}
		s.due = time.Now().Add(transmit + l.RTT/2)
		inFlight <- s
		l.sleep(transmit)
	}
	close(inFlight)
}

func (l *delayLine) write(to *amqptest.End, inFlight <-chan *segment, stalledUntil *atomic.Int64) {
	for s := range inFlight {
		l.sleep(time.Until(s.due))
		l.awaitStall(stalledUntil)
		_, _ = to.Write(s.data[:s.size]) // bytes for a closed end are discarded
		segments.Put(s)
	}
	_ = to.CloseWrite()
}

// retransmit waits for the first attempt to send that is not dropped.
func (l *delayLine) retransmit() {
	at := time.Now()
	for rto := l.RTT + 200*time.Millisecond; at.UnixNano() < l.dropsUntil.Load(); rto *= 2 {
		at = at.Add(rto)
	}
	l.sleep(time.Until(at))
}

func (l *delayLine) awaitStall(until *atomic.Int64) {
	l.sleep(time.Until(time.Unix(0, until.Load())))
}

func (l *delayLine) sleep(d time.Duration) {
	if d > 0 {
		select {
		case <-time.After(d):
		case <-l.closed:
		}
	}
}

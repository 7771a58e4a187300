package driver

import (
	"net"
	"sync"
	"sync/atomic"
	"time"

	"sluice/amqp/clock"
)

// WrapSocket prepares a socket for TLS or WebSocket to be layered on it. A Driver that finds it
// through the layers' NetConn methods paces its writes, and counts part of a record as activity.
func WrapSocket(c net.Conn) net.Conn {
	if _, wrapped := layer[*socket](c); wrapped {
		return c
	}
	return &socket{Conn: c, pacer: newPacer(sendQueueOf(c))}
}

// layer returns the topmost layer of c that is a T.
func layer[T any](c net.Conn) (t T, ok bool) {
	for {
		if t, ok = c.(T); ok {
			return t, true
		}
		upper, layered := c.(interface{ NetConn() net.Conn })
		if !layered {
			return t, false
		}
		c = upper.NetConn()
	}
}

// sendQueueOf returns the send queue below c, or nil.
func sendQueueOf(c net.Conn) sendQueue {
	if q, ok := layer[sendQueue](c); ok {
		if !q.SetLowWater(0) {
			return nil
		}
		return q
	}
	return kernelQueue(c)
}

// A socket is the bottom layer of a streamWire. It waits for the send queue inside Write, so the
// layers above see a blocked write, which they know how to interrupt.
type socket struct {
	net.Conn
	lastRead atomic.Int64 // by clock.Now
	paced    atomic.Bool  // the Driver is writing; handshakes, alerts and pongs do not wait

	mu    sync.Mutex // held during a paced write
	pacer pacer
}

// NetConn returns the underlying connection.
func (s *socket) NetConn() net.Conn { return s.Conn }

func (s *socket) Read(b []byte) (int, error) {
	n, err := s.Conn.Read(b)
	if n > 0 {
		s.lastRead.Store(clock.Now())
	}
	return n, err
}

func (s *socket) Write(b []byte) (int, error) {
	if !s.paced.Load() {
		return s.Conn.Write(b)
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	start := time.Now()
	n, err := s.Conn.Write(b)
	if err == nil && !s.pacer.wrote(n, time.Since(start)) {
		s.pacer.await()
	}
	return n, err
}

// CloseWrite half-closes the underlying connection, if that is possible.
func (s *socket) CloseWrite() error {
	if c, ok := s.Conn.(interface{ CloseWrite() error }); ok {
		return c.CloseWrite()
	}
	return nil
}

// limits returns the pacer's state, unless a layer above is writing.
func (s *socket) limits() (burst int, throttled bool) {
	if !s.mu.TryLock() {
		return minBurst, true
	}
	defer s.mu.Unlock()
	return s.pacer.burst, s.pacer.throttled
}

// unpace makes room for the closing records of the layers above.
func (s *socket) unpace() {
	s.paced.Store(false)
	if q := s.pacer.queue; q != nil {
		q.SetLowWater(0)
	}
}

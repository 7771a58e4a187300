package bubble

import (
	"context"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"sluice/amqp/amqptest"
)

// socketBytes is what a connection between routers takes that the other has not read.
const socketBytes = 1 << 20

// A host is a router's sight of the network. It implements listen.Sockets.
type host struct {
	*network
	id string
}

// A network is in memory. Routers listen at host:port, with their id as the host. What
// is behind a # in an address tells apart those who connect to the same.
type network struct {
	mu      sync.Mutex
	ports   map[string]*port
	wires   []*wire
	frozen  map[string]bool      // by id
	link    atomic.Pointer[Link] // see SetLink
	between sync.Map             // of *Link, by both orders of two ids; see SetLinkBetween
}

// A wire is a connection that a router has made, and its socket.
type wire struct {
	*amqptest.End
	address string
	ends    map[string]*amqptest.End // by the id of who is there
	lost    atomic.Bool              // the other end does not hear of the close
}

func (w *wire) Close() error {
	if w.lost.Load() {
		return nil
	}
	return w.End.Close()
}

// Listen implements listen.Sockets.
func (h *host) Listen(_, address string) (net.Listener, error) {
	p := &port{address: address, accepted: make(chan net.Conn), closed: make(chan struct{})}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.ports[address] = p
	return p, nil
}

// Dial implements listen.Sockets.
func (h *host) Dial(_ context.Context, _, address string) (net.Conn, error) {
	id, _, _ := net.SplitHostPort(address)
	link := h.link.Load()
	if own, ok := h.between.Load([2]string{h.id, id}); ok {
		link = own.(*Link)
	}
	here, there := link.Pipe()
	if err := h.connect(address, there); err != nil {
		_, _ = here.Close(), there.Close()
		return nil, err
	}
	w := &wire{End: here, address: address, ends: map[string]*amqptest.End{h.id: here, id: there}}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.wires = append(h.wires, w)
	h.muteLocked()
	return w, nil
}

// connect has whoever listens accept a connection.
func (n *network) connect(address string, there net.Conn) error {
	address, _, _ = strings.Cut(address, "#")
	n.mu.Lock()
	p := n.ports[address]
	n.mu.Unlock()
	if p == nil {
		return syscall.ECONNREFUSED
	}
	select {
	case p.accepted <- there:
		return nil
	case <-p.closed:
		return syscall.ECONNREFUSED
	}
}

// freeze loses for good what a router says to others.
func (n *network) freeze(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	n.frozen[id] = true
	n.muteLocked()
}

// thaw undoes freeze for new connections.
func (n *network) thaw(id string) {
	n.mu.Lock()
	defer n.mu.Unlock()
	delete(n.frozen, id)
}

func (n *network) muteLocked() {
	for _, w := range n.wires {
		for id, end := range w.ends {
			if n.frozen[id] {
				end.Mute()
			}
		}
	}
}

// each calls f for the connections that have been made to an address.
func (n *network) each(address string, f func(*wire)) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, w := range n.wires {
		if w.address == address {
			f(w)
		}
	}
}

// cut breaks the connection for both.
func (w *wire) cut() {
	for _, end := range w.ends {
		end.Close()
	}
}

// lose breaks the connection for the router that has made it.
func (w *wire) lose() {
	w.lost.Store(true)
	w.SetReadDeadline(time.Now())
}

// A port is where somebody listens.
type port struct {
	address  string
	accepted chan net.Conn
	closed   chan struct{}
	once     sync.Once
}

func (p *port) Accept() (net.Conn, error) {
	select {
	case c := <-p.accepted:
		return c, nil
	case <-p.closed:
		return nil, net.ErrClosed
	}
}

func (p *port) Close() error {
	p.once.Do(func() { close(p.closed) })
	return nil
}

func (p *port) Addr() net.Addr  { return p }
func (p *port) Network() string { return "memory" }
func (p *port) String() string  { return p.address }

package tap

import (
	"context"
	"slices"
	"sync"
	"sync/atomic"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/frames"
	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/base/lock"
	"sluice/router/peer/admission"
	"sluice/router/peer/find"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// Taps holds the taps of one router. The exported fields are set before the router runs.
type Taps struct {
	Identity address.Identity
	// Switch is links.Budgets.Tap. It is nil while there is no tap.
	Switch atomic.Pointer[links.Tapper]

	HasPolicy func() bool
	// Decide applies this router's policy, if it has one, to a caller at another router. It returns the caller's Principal,
	// or the reason for a refusal.
	Decide func(Caller) (p access.Principal, policy bool, refusal string)
	// Routers returns the IDs of the interior routers.
	Routers func() []string
	// LinkRouted reports whether links to an address, or to one that a pattern matches, may be routed to a broker.
	LinkRouted func(text string, pattern bool) bool
	// Finder searches this router.
	Finder *find.Router
	// Absent returns the routers that may have messages, but are not connected to the mesh now. CutOff reports whether this router is
	// such a router itself.
	Absent func() []string
	CutOff func() bool
	// Start runs f in a goroutine. It returns false if the router is shutting down.
	Start func(f func(context.Context)) bool
	// Audit gets a line when a tap starts or ends, and RefusalLines limits the lines about refusals.
	Audit        zerolog.Logger
	RefusalLines zerolog.Sampler

	neighbours sync.Map // *Peer → its *transport.Conn

	mu   lock.Mutex[Taps] // guards list
	list active
}

// A Kind says how far a peer is trusted.
type Kind uint8

const (
	// A Client can request a tap only for itself.
	Client Kind = iota
	// An Edge router names its client, but gets no more than its own connection may have.
	Edge
	// An Interior router is trusted fully.
	Interior
)

// A Peer is the transport.Handler of a connection. It answers the links of taps, and leaves all else to its Connection.
type Peer struct {
	*admission.Connection
	Taps *Taps
	Kind Kind
	// Caller describes the peer. It is called under the lock of the connection.
	Caller func() Caller

	accepting bool // the link of a tap is being accepted
}

// Opened implements transport.Handler.
func (p *Peer) Opened(c *transport.Conn, open *frames.Open) *amqp.Error {
	refusal := p.Connection.Opened(c, open)
	if refusal == nil && p.Kind != Client {
		p.Taps.neighbours.Store(p, c)
	}
	return refusal
}

// Closed implements transport.Handler.
func (p *Peer) Closed(c *transport.Conn, cause *transport.CloseCause) {
	if p.Kind != Client {
		p.Taps.neighbours.Delete(p)
	}
	p.Connection.Closed(c, cause)
}

// Attached implements transport.Handler.
func (p *Peer) Attached(l transport.Link) {
	if !p.accepting {
		p.Connection.Attached(l)
	}
}

// Attach implements transport.Handler.
func (p *Peer) Attach(e *transport.Endpoint, a *frames.Attach) {
	if a.Role != amqp.RoleReceiver || a.Source == nil || a.Source.Address != Source {
		p.Connection.Attach(e, a)
		return
	}
	t := &tap{Taps: p.Taps, peer: p, conn: e.Conn(), memory: memory{holder: e.Conn().Holder()}, detached: make(chan struct{})}
	t.out = links.NewControlSender(a, links.ControlSenderOptions{
		QueueBytes: maxQueued, ControlEvents: links.ControlEvents{Ended: func(transport.CloseCause) { close(t.detached) }},
	})
	reply := qd.Reply(a)
	reply.SenderSettleMode = a.SenderSettleMode
	reply.OfferedCapabilities = []amqp.Symbol{Capability, wire.CapFind}
	refusal := t.open(a)
	p.accepting = true
	e.Accept(t.out, reply)
	p.accepting = false
	if refusal == nil && !p.Taps.Start(t.run) {
		p.Taps.remove(t)
		refusal = errShutdown
	}
	if refusal != nil {
		if refusal != errDuplicate {
			t.logRefusal(refusal)
		}
		e.Detach(true, refusal)
	}
}

var (
	errDuplicate = amqp.Errorf(amqp.CondResourceLocked, "the router has this tap already")
	errShutdown  = amqp.Errorf(amqp.CondDetachForced, "the router is shutting down")
)

func (ts *Taps) add(t *tap) *amqp.Error {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	if ts.list.find(t.id) != nil {
		return errDuplicate
	}
	if len(ts.list) >= links.MaxTaps {
		return amqp.Errorf(amqp.CondResourceLimitExceeded, "the router has %d taps and searches, which is the limit; end one of them, whose users are in the log", links.MaxTaps)
	}
	ts.publish(append(slices.Clone(ts.list), t))
	return nil
}

func (ts *Taps) remove(t *tap) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.publish(slices.DeleteFunc(slices.Clone(ts.list), func(o *tap) bool { return o == t }))
}

func (ts *Taps) publish(list active) {
	ts.list = list
	observers := slices.DeleteFunc(slices.Clone(list), (*tap).isSearch)
	if len(observers) == 0 {
		ts.Switch.Store(nil)
	} else {
		ts.Switch.Store(new(links.Tapper(observers)))
	}
}

// do runs f under the lock of a connection.
func do(c *transport.Conn, f func()) {
	c.Do(func(*transport.Conn) { f() })
}

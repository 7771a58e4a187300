package bubble

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/netip"
	"reflect"
	"testing"
	"testing/synctest"
	"time"

	"sluice/amqp/amqptest"
	"sluice/amqp/driver"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/links"
	"sluice/router"
	"sluice/router/address"
	"sluice/router/broker/relay"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/oauth/oauthtest"
	"sluice/router/forward"
	"sluice/router/forward/credit"
	"sluice/router/spool/spooltest"
)

// Options are configuration. What is zero is as in Limits and Address.
type Options struct {
	// Limits are those of all listeners and connectors.
	Limits config.Limits
	// Listener is the one for clients.
	Listener config.Listener
	// Addresses are address entities. One without a prefix and a pattern is for all.
	Addresses []config.Address
	// LinkRoutes are linkRoute entities.
	LinkRoutes []config.LinkRoute
	// AutoLinks are autoLink entities.
	AutoLinks []config.AutoLink
	// Exchanges and Bindings are entities of these kinds.
	Exchanges []config.Exchange
	Bindings  []config.Binding
	// AuthServices are authServicePlugin entities.
	AuthServices []config.AuthService
	// Vhosts turn vhost policies on, if there are any.
	Vhosts []config.Vhost
	// Issuer has clients log in with its tokens; nil for none.
	Issuer *oauthtest.Issuer
	// RandomNumbers has connections and links numbered as in production, instead of from 1.
	RandomNumbers bool
	// MemoryLimit is that of the router; 0 for none.
	MemoryLimit int64
	// ShutdownDelay is how long the router goes on after Stop.
	ShutdownDelay time.Duration
	// PipeBytes is the size of the buffers of connections with peers.
	PipeBytes int
	// LogLevels are kept among the recent lines of the log; 0 for none.
	LogLevels logging.Mask
	// Logs are the settings of single modules, from the router's start on.
	Logs []logging.Setting
	// Disk, if set, gives the routers a spool on this simulated disk.
	Disk *spooltest.Disk
	// Configure, if set, makes final changes to the configuration.
	Configure func(*config.Config)
}

// Limits are those of tests: small enough that marks are reached soon.
func Limits() config.Limits {
	return config.Limits{
		MaxFrameSize:     16 << 10,
		MaxSessions:      64,
		MaxLinks:         1024,
		LinkCapacity:     250,
		SessionBytes:     8 << 20,
		LinkBytes:        1 << 20,
		UnboundBytes:     64 << 10,
		OutgoingHigh:     64 << 10,
		OutgoingLow:      32 << 10,
		StripAnnotations: config.StripBoth,
	}
}

// Address is how tests have an address treated.
func Address() config.Address {
	a := config.DefaultAddress()
	a.WaitingHighBytes, a.WaitingLowBytes = 1<<20, 1<<19
	return a
}

// over returns what is not zero of the first, and the rest of the second.
func over[T any](first, second T) T {
	from, to := reflect.ValueOf(first), reflect.ValueOf(&second).Elem()
	for i := range from.NumField() {
		if !from.Field(i).IsZero() {
			to.Field(i).Set(from.Field(i))
		}
	}
	return second
}

// A Router is a router in a test's bubble.
type Router struct {
	*router.Router
	T  testing.TB
	ID string

	mesh      *Mesh
	o         Options
	config    *config.Config
	peers     []*amqptest.Peer
	known     map[transport.Link]bool
	addresses map[*forward.Address]bool
	partners  map[*credit.Router]bool
	receivers []*links.Receiver
	senders   []*links.Sender
	stop      func()
	done      chan error
}

// New returns a router that is alone. It is checked when the test ends.
func New(t testing.TB, o Options) *Router { return newMesh(t).add(o, "router", config.Standalone) }

func (m *Mesh) add(o Options, id string, mode config.Mode) *Router {
	m.T.Helper()
	o.Limits = over(o.Limits, Limits())
	c := &config.Config{AutoLinks: o.AutoLinks, AuthServices: o.AuthServices, Exchanges: o.Exchanges, Bindings: o.Bindings, Router: config.Router{
		ID: id, Mode: mode, DefaultDistribution: config.Balanced, ShutdownTimeout: 10 * time.Second, ShutdownDelay: o.ShutdownDelay, AllowResumableLinkRoute: true, MemoryLimit: o.MemoryLimit,
	}}
	c.Policy, c.Vhosts = config.DefaultPolicy(), o.Vhosts
	c.Policy.Enabled = len(o.Vhosts) > 0
	if o.Issuer != nil {
		p := m.provider(o.Issuer)
		c.Providers, o.Listener.OAuthProvider = []config.OAuthProvider{p}, p.Name
	}
	for _, role := range []config.Role{config.RoleNormal, config.RoleRouteContainer, config.RoleInterRouter, config.RoleEdge} {
		l := config.Listener{Limits: o.Limits, Host: id, Port: string(role), Role: role, Cost: 1, DeclaredOpen: true, AllowInsecure: true} // the network is in memory
		if role == config.RoleNormal {
			l = over(o.Listener, l)
		} else if mode != config.Interior && role != config.RoleRouteContainer {
			continue
		}
		c.Listeners = append(c.Listeners, l)
	}
	for _, a := range o.Addresses {
		c.Addresses = append(c.Addresses, m.complete(a))
	}
	for _, l := range o.LinkRoutes {
		c.LinkRoutes = append(c.LinkRoutes, Route(m.T, l))
	}
	if m.sites != nil {
		m.enroll(c)
	}
	if o.Configure != nil {
		o.Configure(c)
	}
	m.applyStreamAll(c)
	levels := o.LogLevels
	logs := logging.New(logging.Options{Stderr: io.Discard, Stdout: io.Discard, Levels: &levels})
	for _, s := range o.Logs {
		if err := logs.Set(s); err != nil {
			m.T.Fatal(err)
		}
	}
	options := router.Options{Config: c, Logs: logs, Sockets: &host{m.network, id}, Embedded: true, NumberFromOne: !o.RandomNumbers}
	if o.Disk != nil {
		if m.stateDir == "" { // for the list of durable subscriptions, which is a real file
			m.stateDir = m.T.TempDir()
		}
		options.Disk, options.StateDirectory = o.Disk, m.stateDir
	}
	made, err := router.New(options)
	if err != nil {
		m.T.Fatal(err)
	}
	ctx, stop := context.WithCancel(context.Background())
	r := &Router{
		Router: made, T: m.T, ID: id, mesh: m, o: o, config: c,
		known: make(map[transport.Link]bool), stop: stop, done: make(chan error, 1),
		addresses: make(map[*forward.Address]bool), partners: make(map[*credit.Router]bool),
	}
	go func() { r.done <- made.Run(ctx) }()
	m.routers = append(m.routers, r)
	synctest.Wait()
	return r
}

// complete fills in an address entity.
func (m *Mesh) complete(a config.Address) config.Address {
	omitted := a.Distribution == "" || a.DistributionOmitted
	a = over(a, Address())
	a.DistributionOmitted = omitted
	if a.Prefix == "" && a.Pattern == "" {
		a.Pattern = "#"
	}
	var err error
	if a.Match, err = address.ParsePattern(a.Pattern); a.Prefix != "" {
		a.Match, err = address.ParsePrefix(a.Prefix)
	}
	if err != nil {
		m.T.Fatal(err)
	}
	return a
}

// Route completes a linkRoute entity, as its prefix or pattern says.
func Route(t testing.TB, l config.LinkRoute) config.LinkRoute {
	var err error
	if l.Match, err = address.ParsePattern(l.Pattern); l.Prefix != "" {
		l.Match, err = address.ParsePrefix(l.Prefix)
	}
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// Dial returns a peer whose connection has just been accepted by the listener for
// clients.
func (r *Router) Dial() *amqptest.Peer { return r.dial(config.RoleNormal) }

// DialFrom is Dial from a host with this address.
func (r *Router) DialFrom(ip string) *amqptest.Peer { return r.dialFrom(ip, config.RoleNormal) }

// DialEdgeFrom returns a peer that plays an edge router on a host with this address.
func (r *Router) DialEdgeFrom(ip string) *amqptest.Peer { return r.dialFrom(ip, config.RoleEdge) }

func (r *Router) dialFrom(ip string, role config.Role) *amqptest.Peer {
	r.T.Helper()
	r.look()
	here, there := amqptest.NewPipe(r.o.PipeBytes)
	if err := r.mesh.connect(r.ID+":"+string(role), distant{there, net.TCPAddrFromAddrPort(netip.AddrPortFrom(netip.MustParseAddr(ip), 1234))}); err != nil {
		r.T.Fatal(err)
	}
	return r.peer(here)
}

// distant is a connection from another host.
type distant struct {
	*amqptest.End
	from net.Addr
}

func (d distant) RemoteAddr() net.Addr { return d.from }

// DialInterior returns a peer that plays an interior router.
func (r *Router) DialInterior() *amqptest.Peer { return r.dial(config.RoleInterRouter) }

// DialEdge returns a peer that plays an edge router.
func (r *Router) DialEdge() *amqptest.Peer { return r.dial(config.RoleEdge) }

// Broker returns a peer that link routes and auto-links lead to, by this container-id.
func (r *Router) Broker(container string) *amqptest.Peer {
	r.T.Helper()
	p := r.DialBroker()
	p.Handshake(amqptest.Open(container))
	return p
}

// DialBroker returns a peer that is yet to say who it is.
func (r *Router) DialBroker() *amqptest.Peer { return r.dial(config.RoleRouteContainer) }

func (r *Router) dial(to config.Role) *amqptest.Peer {
	r.T.Helper()
	r.look()
	here, there := amqptest.NewPipe(r.o.PipeBytes)
	if err := r.mesh.connect(r.ID+":"+string(to), there); err != nil {
		r.T.Fatal(err)
	}
	return r.peer(here)
}

// Socket returns a connection to the listener for clients, for a real client library. Any goroutine may call it.
func (r *Router) Socket() (net.Conn, error) {
	here, there := amqptest.NewPipe(r.o.PipeBytes)
	return here, r.mesh.connect(r.ID+":"+string(config.RoleNormal), there)
}

func (r *Router) peer(end *amqptest.End) *amqptest.Peer {
	p := amqptest.NewPeer(r.T, end)
	r.peers = append(r.peers, p)
	synctest.Wait()
	return p
}

// Connect returns a peer with one session.
func (r *Router) Connect(container string) *amqptest.Peer {
	r.T.Helper()
	return r.Dial().Connect(container)
}

// Sender returns a peer with a link on handle 0 that sends to an address, which
// has a destination.
func (r *Router) Sender(container, address string) *amqptest.Peer {
	r.T.Helper()
	p := r.Connect(container)
	p.Attach(amqptest.Sending(container, 0, address))
	p.Want("a destination is there", "flow handle=0")
	return p
}

// Receiver returns a peer with a link on handle 0 that receives from an
// address, with this credit.
func (r *Router) Receiver(container, address string, credit uint32) *amqptest.Peer {
	r.T.Helper()
	p := r.Connect(container)
	p.Attach(amqptest.Receiving(container, 0, address))
	if credit > 0 {
		p.Write(amqptest.Flow(0, 0, credit))
	}
	p.WantIdle("nothing is to be received yet")
	return p
}

// Stop begins the shutdown of the router, as SIGTERM does.
func (r *Router) Stop() {
	r.look()
	r.stop()
	synctest.Wait()
}

// Ended waits until the router has shut down.
func (r *Router) Ended() {
	r.T.Helper()
	err := <-r.done
	if r.done <- err; err != nil {
		r.T.Error(err)
	}
}

// look takes note of links that are new.
func (r *Router) look() {
	synctest.Wait()
	for _, c := range r.Inside().All() {
		peer := c.Peer().Class() == links.Endpoint
		c.Driver.Do(func(tc *transport.Conn) {
			tc.Sessions(func(s *transport.Session) {
				s.Links(func(l transport.Link) {
					if r.known[l] {
						return
					}
					r.known[l] = true
					if l, ok := l.(*links.Receiver); ok && peer {
						r.receivers = append(r.receivers, l)
					}
					if l, ok := l.(*links.Sender); ok && peer {
						r.senders = append(r.senders, l)
					}
				})
			})
		})
	}
}

// Incomings is the number of links on which peers send or have sent.
func (r *Router) Incomings() int {
	r.look()
	return len(r.receivers)
}

// Incoming is the router's end of the i-th link on which a peer sends.
func (r *Router) Incoming(i int) *links.Receiver {
	synctest.Wait()
	if i >= len(r.receivers) {
		r.look()
	}
	return r.receivers[i]
}

// Credit is what the i-th link on which a peer sends may send now.
func (r *Router) Credit(i int) (n uint32) {
	l := r.Incoming(i)
	l.Conn().Owner().(*driver.Driver).Do(func(*transport.Conn) { n = l.Credit() })
	return n
}

// Outgoing is the router's end of the i-th link on which a peer receives.
func (r *Router) Outgoing(i int) *links.Sender {
	r.look()
	return r.senders[i]
}

// Address is an address that some link uses.
func (r *Router) Address(name string) *forward.Address {
	s := r.Inside().Shared
	a := s.Table.Find(address.Parse(name, s.Identity))
	if a == nil {
		r.T.Fatalf("there is no address %q", name)
	}
	return a
}

// Connections is the number of connections.
func (r *Router) Connections() int {
	synctest.Wait()
	return len(r.Inside().All())
}

// Idle checks that no message is under way: every count is back at zero.
func (r *Router) Idle() {
	r.T.Helper()
	for _, line := range r.UnderWay() {
		r.T.Error(line)
	}
}

// UnderWay describes each count that is not at zero.
func (r *Router) UnderWay() (lines []string) {
	report := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	r.look()
	for l := range r.known {
		switch l := l.(type) {
		case *links.Receiver:
			if l.Unsettled() != 0 || l.Undelivered() != 0 || l.Waiting() != 0 {
				report("router %s: incoming link %s is not idle: %d unsettled, %d bytes undelivered, %d bytes waiting in stage one",
					r.ID, l.Endpoint().Name(), l.Unsettled(), l.Undelivered(), l.Waiting())
			}
		case *relay.Receiver:
			if l.Unsettled() != 0 || l.Waiting() != 0 {
				report("router %s: routed link %s is not idle: %d unsettled, %d bytes waiting in stage one", r.ID, l.Endpoint().Name(), l.Unsettled(), l.Waiting())
			}
		case *relay.Sender:
			if l.Outgoing() != 0 {
				report("router %s: routed link %s is not idle: %d bytes", r.ID, l.Endpoint().Name(), l.Outgoing())
			}
		case *links.Sender:
			if l.Outgoing() != 0 {
				report("router %s: outgoing link %s is not idle: %d bytes", r.ID, l.Endpoint().Name(), l.Outgoing())
			}
			if l.Load() != 0 && l.Endpoint().Attached() {
				report("router %s: outgoing link %s is not idle: %d deliveries without an outcome", r.ID, l.Endpoint().Name(), int32(l.Load()))
			}
		}
	}
	r.Inside().Shared.Table.All(func(a *forward.Address) {
		if v := a.View(); v.Waiting != 0 || v.WaitingBytes != 0 || v.Retained != 0 {
			report("router %s: address %s is not idle: %+v", r.ID, v.Key, v)
		}
		for _, v := range a.Far() {
			if v.Pending != 0 || v.Outstanding != 0 {
				report("router %s, address %s, by %s: %d messages and %d bytes without an outcome", r.ID, a.Key, v.Hop, v.Pending, v.Outstanding)
			}
		}
	})
	return lines
}

// Memory is the router's own pool. The heap of the test process does not count there.
func (r *Router) Memory() *buffers.Pool { return r.Inside().Memory() }

// LeaveFree sets the limit of the router's pool so that n bytes are free.
func (r *Router) LeaveFree(n int64) {
	p := r.Memory()
	p.SetLimit(p.InUse() + p.Charged() + n)
}

// Mesh is the one that the router belongs to.
func (r *Router) Mesh() *Mesh { return r.mesh }

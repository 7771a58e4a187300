package listen

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"regexp"
	"slices"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/router/base/lock"
)

// Back-off of connectors: the first attempts follow quickly, so that a restart
// of the other side is hardly felt, and later ones at most this far apart. Each
// pause is shortened by a random part, so that many routers that lost the same
// peer do not come back in step.
const (
	firstPause  = 250 * time.Millisecond
	lastPause   = 5 * time.Second
	lostPause   = time.Second // the most when the peer had opened the connection that was lost
	dialTimeout = 10 * time.Second
	steady      = 5 * time.Second // after which a connection has been worth making
)

// Failures in a row are logged in a bounded way: the first, the second, the fourth,
// and so on up to every hundred and twenty-eighth, which at the last pause is every
// eight minutes. From quietAfter on that holds also for the lines about each connection
// that is opened and soon lost.
const (
	rarest     = 128
	quietAfter = 8
)

// worthALine tells whether the failure with this number is logged.
func worthALine(n int) bool { return n%rarest == 0 || n < rarest && n&(n-1) == 0 }

// A Status says how a connector is doing.
type Status struct {
	State string // CONNECTING, SUCCESS, FAILED, UNNEEDED
	Text  string // of the last failure
	Doing string // what it waits for while it is connecting
	Since time.Time
	// Places are where it connects to, in turn: the first is that of the state.
	Places []Place

	ReachedSelf bool // one of its connections has been accepted by this same router
	NoSuchHost  bool // the last attempt failed because the host name does not exist
}

// A Connector keeps one connection to a peer, or when that is gone to one of the
// places that the peer has named (failover-server-list).
type Connector struct {
	Name    string // for logs
	Sockets Sockets
	Network string
	Place   Place // as configured
	// FollowRedirects lets a peer send the connection elsewhere.
	FollowRedirects bool
	// TLS returns the configuration for the next attempt; nil for none.
	TLS func(Place) *tls.Config
	// Proxy, WebSocket and TunnelTLS are the other layers of a Dialer.
	Proxy     *HTTPProxy
	WebSocket string
	TunnelTLS func(Place) *tls.Config
	// Serve runs a connection until it has ended or ctx is done. It returns
	// whether the peer's open had been received, and why the connection ended.
	Serve func(ctx context.Context, at Place, p Peer) (opened bool, err error)
	Log   zerolog.Logger
	// Listeners are the addresses on which the router itself listens.
	Listeners func() []net.Addr
	// Unneeded, if not nil, is asked before each attempt. None is made for as long as it returns a reason.
	Unneeded func() string
	// Expected, if not nil, is asked after each failure. An expected one is no warning.
	Expected func(error) bool
	// Brief, if not nil, is asked after each failure, before Expected. If the cause will pass in a moment, the back-off starts anew.
	Brief func(error) bool
	// Changed, if not nil, is called after a change of Status.State, possibly under the lock of the connection.
	Changed func()

	reachedSelf, noSuchHost atomic.Bool // see Status

	addrs  rotation
	ended  atomic.Bool
	itself atomic.Bool // the connection leads to this router itself
	own    atomic.Bool // it has gone to a listener of this router
	quiet  atomic.Bool
	mu     lock.Mutex[Connector] // guards the fields below
	status Status
	places places
	target *Place      // to which the present connection has been redirected
	holds  *time.Timer // ends quiet when the connection has been worth making
}

// Quiet tells whether connections have been opened and lost so often that lines about
// another are too many. It ends when one has held.
func (c *Connector) Quiet() bool { return c.quiet.Load() }

// End has the connector make no other connection when this one has ended, which
// is no failure then. It does not end this one.
func (c *Connector) End() { c.ended.Store(true) }

// errItself ends a connection that leads back to this router.
var errItself = errors.New("the connection leads back to this router")

var errGone = errors.New(amqp.SocketClosed)

// otherPort is what helps against a peer that says nothing.
const otherPort = "set port to the AMQP port of the peer, and sslProfile if that port needs TLS"

// Itself tells that the connection leads back to this router. Many routers may have one configuration, which names all of them:
// one of its connectors is of no use at each, and ends. Behind a balancer, or a name with several addresses, others may be found.
func (c *Connector) Itself() { c.itself.Store(true) }

// useless tells whether the next connection would lead to this router, too: it has gone to a listener here, and the connector has
// no other address.
func (c *Connector) useless(ctx context.Context, at Place) bool {
	c.mu.Lock()
	places := len(c.placesLocked().list)
	c.mu.Unlock()
	if places > 1 || !c.own.Load() {
		return false
	}
	addresses, err := net.DefaultResolver.LookupHost(ctx, at.Host)
	return err == nil && (len(addresses) == 1 || dualStack(addresses, net.InterfaceAddrs))
}

// dualStack reports whether the addresses are one IPv4 and one IPv6 address of this machine, as those of a pod are.
func dualStack(addresses []string, interfaces func() ([]net.Addr, error)) bool {
	local, _ := interfaces()
	isIPv4 := map[bool]bool{}
	for _, a := range local {
		if n, ok := a.(*net.IPNet); ok && !n.IP.IsLoopback() && slices.Contains(addresses, n.IP.String()) {
			isIPv4[n.IP.To4() != nil] = true
		}
	}
	return len(addresses) == 2 && len(isIPv4) == 2
}

// endsAt tells whether a connection has gone to one of these listeners. They are on this machine.
func endsAt(c net.Conn, listeners []net.Addr) bool {
	local, ok1 := c.LocalAddr().(*net.TCPAddr)
	remote, ok2 := c.RemoteAddr().(*net.TCPAddr)
	return ok1 && ok2 && (remote.IP.IsLoopback() || local.IP.Equal(remote.IP)) && slices.ContainsFunc(listeners, func(a net.Addr) bool {
		at, ok := a.(*net.TCPAddr)
		return ok && at.Port == remote.Port
	})
}

// Status returns how the connector is doing.
func (c *Connector) Status() Status {
	c.mu.Lock()
	defer c.mu.Unlock()
	s := c.status
	s.ReachedSelf, s.NoSuchHost = c.reachedSelf.Load(), c.noSuchHost.Load()
	if s.Places = c.placesLocked().order(); c.target != nil {
		s.Places = slices.Insert(s.Places, 0, *c.target)
	}
	return s
}

func (c *Connector) set(state, text string) {
	c.mu.Lock()
	c.status = Status{State: state, Text: text, Since: time.Now()}
	c.mu.Unlock()
	c.changed()
}

func (c *Connector) changed() {
	if c.Changed != nil {
		c.Changed()
	}
}

// waitsFor notes what a connection waits for that is being made.
func (c *Connector) waitsFor(what string) {
	c.mu.Lock()
	c.status.Doing = what
	c.mu.Unlock()
}

// placesLocked returns the places to connect to. At the beginning there is one.
func (c *Connector) placesLocked() *places {
	if c.places.list == nil {
		c.places.list = []Place{c.Place}
	}
	return &c.places
}

// Opened tells that the peer's open has been received, with these properties.
func (c *Connector) Opened(properties []byte) {
	c.set("SUCCESS", "")
	c.mu.Lock()
	if c.quiet.Load() && c.holds == nil {
		c.holds = time.AfterFunc(steady, func() {
			c.quiet.Store(false)
			c.Log.Info().Str("connector", c.Name).Msg("the connection is stable again")
		})
	}
	c.mu.Unlock()
	named, ok := Failover(properties)
	if !ok {
		return // what others have named stays
	}
	c.mu.Lock()
	p := c.placesLocked()
	p.offer(named)
	all := p.order()
	c.mu.Unlock()
	c.Log.Debug().Str("connector", c.Name).Stringers("places", stringers(all)).Msg("the peer sent failover addresses")
}

// present is where the connector connects to now.
func (c *Connector) present() Place {
	c.mu.Lock()
	defer c.mu.Unlock()
	p := c.placesLocked()
	return p.list[p.at]
}

// next moves on to the next place. It tells whether all have been tried.
func (c *Connector) next() (again bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.placesLocked().next()
}

// Run connects, and connects again whenever the connection has ended, until
// ctx is done.
func (c *Connector) Run(ctx context.Context) {
	pause, failures, wasExpected := firstPause, 0, false
	for ctx.Err() == nil && !c.ended.Load() {
		if c.rests(ctx) {
			pause, failures = firstPause, 0
			continue
		}
		c.set("CONNECTING", c.Status().Text)
		began, at := time.Now(), c.present()
		opened := false
		err := c.Follow(at, func(to Place) (err error) {
			if to != at {
				c.redirected(&to)
			}
			opened, err = c.attempt(ctx, to)
			return err
		})
		c.redirected(nil)
		if ctx.Err() != nil || c.ended.Load() {
			break
		}
		held := opened && time.Since(began) >= steady
		if held {
			pause, failures = firstPause, 0
			c.addrs.reset(c.Dialer(at).firstHop(at.Address))
		}
		failures++
		if c.itself.Swap(false) {
			c.reachedSelf.Store(true)
			if err = errItself; c.useless(ctx, at) {
				c.setUnneeded(at, err.Error())
				return
			}
		}
		if err == nil {
			err = errors.New("the peer closed the connection")
		}
		if errors.Is(err, io.EOF) {
			if err = errGone; !opened {
				err = fmt.Errorf("the peer closed the connection before the AMQP handshake; %s", otherPort)
			}
		}
		c.set("FAILED", err.Error())
		if c.Brief != nil && c.Brief(err) {
			pause = firstPause
		}
		wait := pause - time.Duration(rand.Int64N(int64(pause)/2))
		expected := c.Expected != nil && c.Expected(err)
		e := c.Log.Debug()
		switch {
		case expected && worthALine(failures):
			e = c.Log.Info()
		case worthALine(failures), wasExpected && !expected:
			e = c.Log.Warn()
		}
		wasExpected = expected
		e.Str("connector", c.Name).Str("address", at.Address).Err(err).Str("retry", wait.Round(time.Millisecond).String())
		again := c.next()
		if next := c.present(); next != at {
			e.Str("next", next.Address)
		}
		if failures == 1 {
			e.Msg("connection failed")
		} else {
			e.Msgf("connection failed %d times in a row", failures)
		}
		c.quiet.Store(opened && failures >= quietAfter && !worthALine(failures+1))
		select {
		case <-ctx.Done():
		case <-time.After(wait):
		}
		// The pause is the same for all places of a round, unless they do not keep the
		// connection: each could name another.
		switch {
		case held:
		case opened && !refused(err): // it may be started anew
			pause = min(2*pause, lostPause)
		case again || opened:
			pause = min(2*pause, lastPause)
		}
	}
}

// rests waits a moment, and returns true, if the connector is not needed at present.
func (c *Connector) rests(ctx context.Context) bool {
	if c.Unneeded == nil {
		return false
	}
	reason := c.Unneeded()
	if reason == "" {
		return false
	}
	if s := c.Status(); s.State != "UNNEEDED" || s.Doing != reason {
		c.setUnneeded(c.present(), reason)
	}
	select {
	case <-ctx.Done():
	case <-time.After(lostPause):
	}
	return true
}

func (c *Connector) setUnneeded(at Place, reason string) {
	c.mu.Lock()
	c.status = Status{State: "UNNEEDED", Doing: reason, Since: time.Now()}
	c.mu.Unlock()
	c.changed()
	c.Log.Info().Str("connector", c.Name).Str("address", at.Address).Msg("the router does not use this connector: " + reason)
}

// refused tells whether a connection has ended with an error other than
// connection-forced, from either end: it will probably end so again.
func refused(err error) bool {
	var e *amqp.Error
	return errors.As(err, &e) && e.Condition != amqp.CondConnectionForced
}

func (c *Connector) attempt(ctx context.Context, at Place) (opened bool, err error) {
	defer func() {
		c.mu.Lock()
		defer c.mu.Unlock()
		if c.holds != nil {
			c.holds.Stop()
			c.holds = nil
		}
	}()
	p, err := c.dial(ctx, at, c.addrs.dialNext, c.waitsFor)
	var dns *net.DNSError
	c.noSuchHost.Store(errors.As(err, &dns) && dns.IsNotFound)
	if err != nil {
		return false, adviseCertificate(err, c.TLS, at, "sslProfile")
	}
	// RabbitMQ 3 refuses a wrong password after three seconds.
	c.waitsFor("the peer has not accepted the login yet")
	opened, err = c.Serve(ctx, at, p)
	if c.TunnelTLS != nil {
		return opened, adviseCertificate(err, c.TunnelTLS, at, "tunnelSslProfile")
	}
	return opened, adviseCertificate(err, c.TLS, at, "sslProfile")
}

// certificateRequired matches the TLS alert as crypto/tls and package driver word it.
var certificateRequired = regexp.MustCompile(`tls: certificate required|\(certificate required\)`)

// adviseCertificate adds the remedy to an error that reports the TLS alert "certificate required". That alert arrives after
// the client's part of the handshake, so it fails the layer above the TLS layer that profileAttr configures.
func adviseCertificate(err error, layer func(Place) *tls.Config, at Place, profileAttr string) error {
	if err == nil || layer == nil || !certificateRequired.MatchString(err.Error()) {
		return err
	}
	if len(layer(at).Certificates) > 0 { // crypto/tls withholds a certificate whose CA the server has not listed
		return fmt.Errorf("%w; the certFile of the connector's %s must come from a CA that the peer trusts", err, profileAttr)
	}
	return fmt.Errorf("%w; set certFile and privateKeyFile in the connector's %s", err, profileAttr)
}

// Dial makes an additional connection to the same server, which does not affect the connector's status.
func (c *Connector) Dial(ctx context.Context, at Place) (Peer, error) {
	return c.dial(ctx, at, c.addrs.dialSame, func(string) {})
}

// Dialer returns the layers of the next connection to a place.
func (c *Connector) Dialer(at Place) Dialer {
	d := Dialer{Sockets: c.Sockets, Network: c.Network, Proxy: c.Proxy, WebSocket: c.WebSocket}
	if c.TLS != nil {
		d.TLS = c.TLS(at)
	}
	if c.TunnelTLS != nil {
		d.TunnelTLS = c.TunnelTLS(at)
	}
	return d
}

func (c *Connector) dial(ctx context.Context, at Place, connect connectFunc, waitsFor func(string)) (Peer, error) {
	if at.Scheme == "amqps" && c.TLS == nil && c.TunnelTLS == nil {
		return Peer{}, errors.New("the failover address requires TLS; set sslProfile in the connector")
	}
	p, err := c.Dialer(at).dial(ctx, at.Address, connect, waitsFor)
	if err == nil {
		c.own.Store(c.Listeners != nil && endsAt(p.Conn, c.Listeners()))
	}
	return p, err
}

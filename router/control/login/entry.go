package login

import (
	"cmp"
	"crypto/tls"
	"net"
	"net/netip"

	"sluice/amqp"
	"sluice/amqp/sasl"
	"sluice/router/control/config"
	"sluice/router/listen/websocket"
)

// These errors have the condition amqp:connection:forced, so that a peer which can meet the new requirement connects again.
var (
	errAddress     = amqp.Errorf(amqp.CondConnectionForced, "the listener no longer accepts connections at this address")
	errRole        = amqp.Errorf(amqp.CondConnectionForced, "the listener now has another role")
	errWebSocket   = amqp.Errorf(amqp.CondConnectionForced, "the listener no longer accepts WebSocket connections")
	errOnlyHTTP    = amqp.Errorf(amqp.CondConnectionForced, "the listener now serves HTTP, and no longer accepts AMQP without WebSocket")
	errOrigin      = amqp.Errorf(amqp.CondConnectionForced, "the origin of the web page is no longer in websocketOrigins")
	errNeedsTLS    = amqp.Errorf(amqp.CondConnectionForced, "the router now requires TLS")
	errNeedsCert   = amqp.Errorf(amqp.CondConnectionForced, "the router now requires a client certificate")
	errNeedsLogin  = amqp.Errorf(amqp.CondConnectionForced, "the router now requires a login")
	errOtherMethod = amqp.Errorf(amqp.CondConnectionForced, "the router no longer accepts this way of logging in")
)

// A Proof is the kind of credentials with which a peer has logged in.
type Proof string

// The kinds of credentials. The zero Proof is that of an anonymous peer.
const (
	ByPassword    Proof = "password"
	ByCertificate Proof = "certificate"
	ByToken       Proof = "token"   // also while the client has yet to send its token to $cbs
	ByService     Proof = "service" // an authServicePlugin has checked the credentials
)

// Proof returns how the peer has logged in with a SASL mechanism, which is empty if it has skipped SASL. It is called under
// the connection's lock, after Opened.
func (l *Login) Proof(mechanism string) Proof {
	switch {
	case l.token.User != "" || l.NeedsToken():
		return ByToken
	case !l.Listener.AuthenticatePeer && (mechanism == "" || mechanism == sasl.MechanismAnonymous):
		return ""
	case l.visit != nil:
		return ByService
	case mechanism == sasl.MechanismExternal:
		return ByCertificate
	}
	return ByPassword
}

// An Entry describes how an accepted connection has got in.
type Entry struct {
	At        netip.AddrPort `json:"at,omitzero"`         // the router's end of the socket
	AnyHost   bool           `json:"anyHost,omitempty"`   // its listener has, or has had, all addresses of the machine
	Forwarded bool           `json:"forwarded,omitempty"` // a load balancer has reported a peer on another machine
	WebSocket bool           `json:"webSocket,omitempty"`
	Origin    string         `json:"origin,omitempty"` // of a web page that needs to be in websocketOrigins
	TLS       bool           `json:"tls,omitempty"`
	Mechanism string         `json:"mechanism,omitempty"`
	Proof     Proof          `json:"proof,omitempty"`
	Hostname  string         `json:"hostname,omitempty"` // in the peer's open
}

// Heir returns the listener that inherits the connection, or nil. In order of preference, that is the listener with the same
// socket, the one at which the peer would now arrive, the one with the same name, and one that has taken over the port of a
// listener for all addresses.
func (r *Record) Heir(listeners []*config.Listener) (heir *config.Listener) {
	best := 0
	for _, l := range listeners {
		if rank := r.rank(l); rank > best {
			heir, best = l, rank
		}
	}
	return heir
}

func (r *Record) rank(l *config.Listener) int {
	samePort := r.Entry != nil && r.Entry.hasPort(l)
	switch {
	case r.Listener == "" && r.Socket == "":
		return 0
	case l.Port != "0" && l.Network()+l.Address() == r.Socket:
		return 4
	case samePort && listensAt(l, r.Entry.At.Addr()):
		return 3
	case l.Key() == r.Listener:
		return 2
	case samePort && r.Entry.AnyHost:
		return 1
	}
	return 0
}

func (e *Entry) hasPort(l *config.Listener) bool {
	_, port, _ := net.SplitHostPort(l.Address())
	_, own, _ := net.SplitHostPort(e.At.String())
	return e.At.IsValid() && port == own
}

// AnyHost reports whether a listener has all addresses of the machine.
func AnyHost(l *config.Listener) bool {
	host, _ := netip.ParseAddr(l.Host)
	return l.Host == "" || host.IsUnspecified()
}

// listensAt reports whether a listener has an address of the machine. It does not resolve host names, and assumes that they
// lead to any address but a loopback one.
func listensAt(l *config.Listener, at netip.Addr) bool {
	if AnyHost(l) {
		return l.Network() == "tcp" || (l.Network() == "tcp4") == at.Is4()
	}
	if host, err := netip.ParseAddr(l.Host); err == nil {
		return host.Unmap().WithZone("") == at.WithZone("")
	}
	return config.IsLoopback(l.Host) == at.IsLoopback()
}

// offLoopback reports whether the peer has connected to an address that other machines can reach.
func (e *Entry) offLoopback() bool { return e.At.IsValid() && !e.At.Addr().IsLoopback() }

// reaches reports whether the peer's machine could connect to a listener.
func (e *Entry) reaches(l *config.Listener) bool {
	return (!e.offLoopback() || !config.IsLoopback(l.Host)) && (!e.Forwarded || l.Reachable())
}

// checkEntry refuses an accepted connection that could no longer be made. If its listener has been deleted without an heir,
// the connection stays, so that an operator can drain a port, unless all the listeners that the peer could use instead would
// refuse it: then the operator has replaced an open port by a secure one.
func (r *Record) checkEntry(heir *config.Listener, now Rules) (refusal *amqp.Error) {
	if heir != nil {
		return cmp.Or(r.checkPort(heir), r.checkSecurity(heir), r.checkMethod(heir))
	}
	for _, l := range now.Listeners() {
		if !r.hasRole(l) || !l.TakesAMQP() || !r.Entry.reaches(l) {
			continue
		}
		if refusal = r.checkSecurity(l); refusal == nil && l.AuthenticatePeer {
			refusal = r.checkMethod(l)
		}
		if refusal == nil {
			break
		}
	}
	return refusal
}

func (r *Record) hasRole(l *config.Listener) bool {
	return l.Role == r.Role || (r.Role == config.RoleEdge && l.AcceptEdges)
}

// checkPort refuses a connection that would not get as far as its login. A listener may move to another address or port
// without that, unless the move takes it out of the peer's reach or confines it to some of its addresses.
func (r *Record) checkPort(l *config.Listener) *amqp.Error {
	e := r.Entry
	takesWebSockets := l.WebSocketTunnel || (l.HTTP && l.WebSockets)
	switch {
	case !e.reaches(l), e.AnyHost && e.offLoopback() && !listensAt(l, e.At.Addr()):
		return errAddress
	case !r.hasRole(l) && (r.Role.BetweenRouters() || l.Role.BetweenRouters()):
		return errRole
	case e.WebSocket && !takesWebSockets:
		return errWebSocket
	case !e.WebSocket && l.HTTP:
		return errOnlyHTTP
	case !websocket.AllowsOrigin(e.Origin, l.WebSocketOrigins):
		return errOrigin
	}
	return nil
}

// checkSecurity refuses a connection that lacks the TLS, the client certificate or the login that a listener requires.
func (r *Record) checkSecurity(l *config.Listener) *amqp.Error {
	e := r.Entry
	switch {
	case !e.TLS && (l.RequireSSL || l.RequireEncrypted):
		return errNeedsTLS
	case e.Proof == "" && l.AuthenticatePeer:
		return errNeedsLogin
	case e.TLS && len(r.Certificates) == 0 && l.SSLProfile != "" && l.ClientAuth() == tls.RequireAndVerifyClientCert:
		return errNeedsCert
	}
	return nil
}

// checkMethod refuses a login of a kind that a listener does not offer. It does not check the credentials themselves, and
// cannot know what an authentication service would say.
func (r *Record) checkMethod(l *config.Listener) *amqp.Error {
	e := r.Entry
	offered := e.Mechanism == "" || l.Allows(e.Mechanism)
	switch {
	case l.SASLPlugin != "":
		return nil
	case e.Proof == "" && !offered:
		return errNeedsLogin
	case e.Proof == ByService:
		offered = false
	case e.Proof == ByCertificate:
		offered = offered && l.SSLProfile != "" && l.ClientAuth() != tls.NoClientCert
	case e.Proof == ByToken && e.Mechanism != "" && e.Mechanism != sasl.MechanismAnonymous:
		offered = l.AllowsTokens(e.Mechanism)
	case e.Proof == ByToken: // at $cbs
		offered = l.AllowsTokens(sasl.MechanismAnonymous) || (offered && l.OAuthProvider != "" && !l.AuthenticatePeer)
	}
	if !offered {
		return errOtherMethod
	}
	return nil
}

package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/access"
	"sluice/router/broker/containers"
	"sluice/router/broker/pool"
	"sluice/router/broker/relay"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/login"
	"sluice/router/control/measure"
	"sluice/router/control/policy"
	"sluice/router/listen"
	"sluice/router/listen/websocket"
	"sluice/router/peer/admission"
	"sluice/router/wire"
	"sluice/router/wire/qd"
)

// A connection is a connection that the router serves. The embedded live.Connection has the facts that other packages use.
// The other fields are for the server's own use, mainly during the open.
type connection struct {
	live.Connection

	via        string         // name of the listener or connector; may be empty
	listener   string         // the listener's name or else its address, for logs; empty for a connector
	cost       int            // the link cost, for the roles inter-router and edge
	properties encoding.Map   // properties for the router's open, besides those that all connections have
	extra      map[string]any // openProperties of the configuration
	others     []string       // failoverUrls of the listener
	login      login.Login
	tokens     *login.Tokens // nil unless the listener has an oauthProvider
	regrouping sync.Mutex    // orders changes of token; taken before the locks of policy and connection

	onContainer func(*containers.Container) // called at the open of a route container
	pooled      bool                        // an additional connection of a connector

	policyVhost string                   // of the listener or connector
	from        netip.Addr               // of the peer; not valid for a connector
	at          netip.AddrPort           // the router's end of the socket; not valid for a connector
	forwarded   bool                     // a load balancer has reported a peer that is not at a loopback address
	origin      string                   // see listen.Peer.Origin
	nearby      bool                     // the peer is on this machine
	tenants     bool                     // each vhost has addresses of its own
	acceptedBy  *listener                // nil for a connector
	heir        atomic.Pointer[listener] // see current; nil until acceptedBy has been replaced
	hadAnyHost  atomic.Bool              // a listener before heir had all addresses of the machine
	peerIDs     access.PeerIDs           // the setting peerIds at the time when the connection was made
	guest       *policy.Guest
	looks       bool // it is "sluice stat", and has only used management; guarded by the connection's lock

	site atomic.Pointer[siteVersions] // nil unless the peer is a site that has passed checkCurrent

	onReserve bool // it is a client with a reserved file descriptor

	// Guarded by the connection's lock.
	endRecorded bool        // the refusal that ends the connection is in the record already
	dismissal   *amqp.Error // the connection is about to be closed with this error
}

// onlooker is the container label of "sluice stat". While such a connection only uses management, it is logged at debug
// level, because an operator who reads the log with that command would otherwise fill it. Changes made through management
// are logged separately.
const onlooker = "sluice-stat"

// loginPutOff is the throttling key of the log lines about logins that could not be checked for now (sasl.ErrBusy), because
// the router was too busy, or an authentication service or identity provider was unavailable.
const loginPutOff = "login postponed"

// maxLate is how many clients may connect while memory or file descriptors are short, so that an operator can still find out
// what is wrong.
const maxLate = 32

// serveAccepted runs a connection that a listener has accepted, and calls done when it has ended. It may return before that.
func (s *Server) serveAccepted(ctx context.Context, l *listener, peer listen.Peer, done func()) {
	if !s.Policy.Accept() {
		_ = peer.Conn.Close()
		log := s.log.Sample(s.logs.Throttle(logging.Router, "the router refused a connection (policy)"))
		log.Warn().Str("peer", peer.Conn.RemoteAddr().String()).Msg("the router refused a connection: maxConnections of the policy is reached")
		l.recordSocket(peer.Conn.RemoteAddr().String(), "maxConnections", "maxConnections of the policy is reached")
		done()
		return
	}
	late := false
	served := false
	ended := sync.OnceFunc(func() {
		if late {
			s.late.Add(-1)
		}
		s.Policy.Left()
		done()
	})
	defer func() {
		if !served { // it was refused, or a panic will be contained
			ended()
		}
	}()
	cfg := s.transportConfig(&l.cfg.Limits)
	cfg.MaxFrameSize = l.cfg.FrameSize(s.state.Memory().Promises())
	cfg.AutoFrameSize = l.cfg.ChoosesFrameSize()
	c := &connection{via: l.cfg.Name, listener: l.Name, cost: l.cfg.Cost, extra: l.cfg.OpenProperties, others: l.cfg.FailoverURLs, tokens: l.tokens}
	c.login = login.Login{Listener: l.cfg, Methods: l.methods, From: auth.Source(peer.Conn.RemoteAddr().String()), TLS: peer.TLS, Began: time.Now()}
	cfg.SASLServer = c.login.SASL
	cfg.RequireSASL = l.cfg.AuthenticatePeer
	cfg.NeedsReconnect = l.cfg.ClientRecovery == "reconnect"
	if l.tokens != nil {
		cfg.MaxSASLFrame = maxTokenFrame
	}
	c.Host, c.In, c.Role, c.policyVhost = peer.Conn.RemoteAddr().String(), true, l.roleFor(peer.TLS), l.cfg.PolicyVhost
	c.tenants = l.cfg.MultiTenant
	c.peerIDs = l.cfg.PeerIDs
	c.Profile = l.profile
	c.acceptedBy = l
	c.origin = peer.Origin
	c.onContainer = func(b *containers.Container) { s.brokerUp(new(pool.Pool), b, nil) }
	c.whereabouts(peer.Conn, peer.Proxied || l.cfg.BehindProxy)
	if c.Role == config.RoleNormal {
		c.onReserve = usesReservedDescriptor(peer.Conn)
		late = c.onReserve || s.state.Memory().Full()
	}
	if late && s.late.Add(1) > maxLate {
		_ = peer.Conn.Close()
		s.logNoRoom(c)
		return
	}
	if l.cfg.RequireEncrypted && peer.TLS == nil {
		_ = peer.Conn.Close()
		log := s.log.Sample(s.logs.Throttle(logging.Router, "Client connection unencrypted"))
		log.Warn().Str("peer", c.Host).Str("listener", l.cfg.Address()).Msg("Client connection unencrypted - forbidden")
		l.recordSocket(c.Host, "requireEncryption", "the client did not use TLS, which this listener requires")
		return
	}
	conclude := s.begin(ctx, c, &l.cfg.Limits, cfg, peer, driver.Options{HandshakeTimeout: l.cfg.HandshakeTimeout}, nil)
	c.Driver.Serve(func(err error) {
		_ = conclude(err) // conclude has logged the error
		ended()
	})
	served = true
}

// logNoRoom logs and records a client that is refused for lack of memory or file descriptors.
func (s *Server) logNoRoom(c *connection) {
	rule := "memoryLimit"
	reason := "the memory limit is reached"
	if c.onReserve {
		rule = "open files"
		reason = "it has too many open files; raise LimitNOFILE in the systemd unit, or ulimit -n"
	}
	c.acceptedBy.recordSocket(c.Host, rule, reason)
	text := "the router refused a connection: " + reason
	log := s.log.Sample(s.logs.Throttle(logging.Router, text))
	log.Warn().Str("peer", c.Host).Int("connections", len(s.state.All())).Msg(text)
}

// serveDialled runs a connection that a connector has made.
func (s *Server) serveDialled(ctx context.Context, cn *connector, at listen.Place, peer listen.Peer) (bool, error) {
	id := s.cfg.ID
	if cn.ownID.Load() {
		id += "/" + cn.Name
	}
	c := &connection{onContainer: func(b *containers.Container) { s.brokerUp(&cn.pool, b, s.dialPooled(ctx, cn, at, id)) }}
	err := s.serveOutgoing(ctx, cn, c, id, at, peer, func() {
		cn.remote.Store(c.Handler.Container)
		cn.Opened(c.Driver.Conn().Remote().Properties)
	})
	if cn.cfg.Role == config.RoleRouteContainer && idTaken(err) {
		cn.ownID.Store(!cn.ownID.Load())
	}
	return c.Opened, err
}

// serveOutgoing runs c with the settings of a connector, and with id as its container-id.
func (s *Server) serveOutgoing(ctx context.Context, cn *connector, c *connection, id string, at listen.Place, peer listen.Peer, onOpen func()) error {
	cc := cn.cfg
	if host, _, _ := net.SplitHostPort(at.Address); cc.ExposesSecretTo(host) { // a peer on this machine has named another one
		_ = peer.Conn.Close()
		return errors.New("the password or token could go to the failover address in clear text; " +
			"set sslProfile in the connector, or allowInsecure: yes if you trust the network")
	}
	token := auth.Secret("")
	err := error(nil)
	if cc.SASLTokenFile != "" {
		if token, err = auth.ReadToken(cc.SASLTokenFile); err != nil {
			_ = peer.Conn.Close()
			return fmt.Errorf("saslTokenFile cannot be read: %w", err)
		}
	}
	cfg := s.transportConfig(&cc.Limits)
	cfg.Client, cfg.Hostname, cfg.ContainerID = true, cmp.Or(cc.Hostname, at.Host), id
	cfg.SASLClient = sasl.NewClient(sasl.Credentials{
		User:     cc.SASLUsername,
		Password: cc.SASLPassword.Reveal(),
		Token:    token.Reveal(),
		External: peer.TLS != nil && len(cn.innerTLS(at).Certificates) > 0,
		TLS:      peer.TLS != nil,
		Allowed:  cc.SASLMechanisms,
	})
	c.via = cc.Name
	c.cost = cc.Cost
	c.extra = cc.OpenProperties
	c.policyVhost = cc.PolicyVhost
	c.Profile = cn.profile
	c.peerIDs = cc.PeerIDs
	c.Host = at.Address
	c.Connector = &cn.Connector
	c.Role = cc.Role
	conclude := s.begin(ctx, c, &cc.Limits, cfg, peer, driver.Options{}, onOpen)
	err = explain(c, conclude(c.Driver.Run()))
	unanswered := c.Handler.Mechanism != "" && !c.Opened
	if err != nil && unanswered && cc.Hostname != "" { // RabbitMQ refuses a virtual host by closing the socket
		if errors.Is(err, io.EOF) { // for which the connector would advise another port
			err = errors.New(amqp.SocketClosed)
		}
		return fmt.Errorf("%w; the login succeeded, so check that the peer has the virtual host %q and lets this user access it", err, cc.Hostname)
	}
	return err
}

// idTaken reports whether a peer has closed a connection because it already has another connection with the same
// container-id. ActiveMQ does so (§2.7.1 says nothing of it).
func idTaken(err error) bool {
	e, ok := errors.AsType[*amqp.Error](err)
	if !ok || e.Condition != amqp.CondInvalidField || e.Info == nil {
		return false
	}
	d := encoding.NewDecoder(e.Info)
	v, err := d.Any()
	if err != nil {
		return false
	}
	m, _ := v.(encoding.Map)
	field, _ := m.Get("invalid-field")
	return fmt.Sprint(field) == "container-id"
}

func (s *Server) transportConfig(l *config.Limits) transport.Config {
	return transport.Config{
		ContainerID:         s.cfg.ID,
		MaxFrameSize:        l.MaxFrameSize,
		ChannelMax:          uint16(l.MaxSessions - 1),
		HandleMax:           l.MaxLinks - 1,
		IdleTimeout:         l.IdleTimeout,
		OfferedCapabilities: []amqp.Symbol{qd.CapRelay},
		SessionBytes:        int(l.SessionBytes),
		MaxSessionFrames:    l.MaxSessionFrames,
		Faults:              s.shared.Faults,
		TuneWindows:         !l.FixedWindows().SessionBytes,
	}
}

// openProperties encodes the properties of the router's open: the product and version, the number of the connection, the
// failover list, and the openProperties of the configuration.
func (s *Server) openProperties(c *connection) []byte {
	m := encoding.Map{
		{Key: amqp.Symbol("product"), Value: qd.Product},
		{Key: amqp.Symbol("version"), Value: s.state.Version},
		{Key: qd.PropConnection, Value: int32(c.ID)},
	}
	if c.cost > 1 {
		m = append(m, encoding.MapEntry{Key: qd.PropCost, Value: int32(c.cost)})
	}
	m = append(m, c.properties...)
	own := len(m)
	if len(c.others) > 0 {
		m = append(m, encoding.MapEntry{Key: amqp.Symbol("failover-server-list"), Value: failoverList(c.others)})
	}
	for _, k := range slices.Sorted(maps.Keys(c.extra)) {
		m = append(m, encoding.MapEntry{Key: amqp.Symbol(k), Value: config.AMQPValue(c.extra[k])})
	}
	encode := func(m encoding.Map) ([]byte, error) {
		if c.Role.BetweenRouters() {
			m = qd.PadProperties(m)
		}
		return encoding.AppendAny(nil, m)
	}
	b, err := encode(m)
	if err != nil {
		of := fmt.Sprintf("listener %q", c.listener)
		if c.Connector != nil {
			of = fmt.Sprintf("connector %q", c.Connector.Name)
		}
		s.log.Error().Msgf("the router does not send the openProperties of %s: %s", of, amqp.Text(err))
		b, _ = encode(m[:own])
	}
	return b
}

// failoverList converts failover URLs to the list of maps that clients of Qpid Dispatch expect.
func failoverList(urls []string) []any {
	var list []any
	for _, u := range urls {
		scheme, rest, ok := strings.Cut(u, "://")
		if !ok {
			scheme = ""
			rest = u
		}
		host, port, err := net.SplitHostPort(rest)
		if err != nil {
			host = strings.Trim(rest, "[]")
			port = "5672"
		}
		entry := encoding.Map{
			{Key: amqp.Symbol("network-host"), Value: host},
			{Key: amqp.Symbol("port"), Value: port},
		}
		if scheme != "" {
			entry = append(entry, encoding.MapEntry{Key: amqp.Symbol("scheme"), Value: scheme})
		}
		list = append(list, entry)
	}
	return list
}

// begin creates the Driver of a connection, which the caller must run. The caller passes the Driver's result to conclude,
// which cleans up, logs the end, and returns the reason why the connection ended.
func (s *Server) begin(ctx context.Context, c *connection, limits *config.Limits, cfg transport.Config, peer listen.Peer, o driver.Options, onOpen func()) (conclude func(error) error) {
	if t, ok := peer.Conn.(*net.TCPConn); ok {
		_ = t.SetNoDelay(true)
	}
	c.WebSocket = websocket.Carries(peer.Conn)
	c.ID, c.TLS, c.Greeted, c.Started = s.state.NextID(), peer.TLS, peer.Began, time.Now()
	c.Log = s.logs.Logger(logging.Server).With().Str("conn", c.name()).Str("peer", c.Host).Logger()
	if c.Connector != nil {
		c.Log = c.Log.Sample(s.logs.Unless(logging.Server, c.Connector.Quiet))
	}
	o.Pool, o.Kind = s.state.Memory(), holderKind(c)
	to := peers[c.Role](s, c, &cfg, limits)
	rules := s.offerRules(c)
	s.stateVersions(c)
	cfg.Properties = s.openProperties(c)
	c.Traced = limits.Trace
	c.LogMessages = limits.LogMessages
	cfg.Trace = s.state.Tracer(&c.Connection)
	cfg.OnRefusal = func(r transport.Refusal) { s.recordRefusal(c, r) }
	var cause *transport.CloseCause
	c.Handler = admission.NewConnection(s.shared, to, c.Log, func(h *admission.Connection, conn *transport.Conn, open *frames.Open) *amqp.Error {
		if s.outdated(c) {
			return errOutdated
		}
		if c.onReserve && !administers(open.ContainerID) {
			s.logNoRoom(c)
			c.endRecorded = true
			return errNoDescriptors
		}
		c.login.Opened(h.Mechanism, func() { s.tokenDeadline(c) })
		if refusal := s.recheckLogin(c, conn); refusal != nil {
			return refusal
		}
		if c.login.NeedsToken() && slices.Contains(open.DesiredCapabilities, qd.CapAuthz) {
			conn.Abandon(errDelegatedAnonymous) // the asking router would take any open for approval, even before a close
			return errDelegatedAnonymous
		}
		if refusal := s.ask(c, to, h, conn, open); refusal != nil {
			return refusal
		}
		if c.Role.BetweenRouters() {
			if refusal := wire.CheckRelease(open, s.cfg.ID); refusal != nil {
				return refusal
			}
		}
		if slices.Contains(open.DesiredCapabilities, qd.CapAuthz) && h.User != policy.Anonymous {
			// The peer is a router that uses this router as its authServicePlugin, and logs in on behalf of its client.
			c.say("authenticated-identity", encoding.Map{{Key: "sub", Value: h.User}})
		}
		if scope := s.managementScope(c); scope != "" {
			c.say(wire.PropManagement, scope)
		}
		if h.RequiresUserID() && !c.Role.BetweenRouters() {
			c.say(wire.PropUserID, h.User)
		}
		conn.Config().Properties = s.openProperties(c)
		c.Opened = true
		if c.In && !c.login.NeedsToken() {
			s.state.Taken(h.User, c.Host)
		}
		opened := func(e *zerolog.Event) {
			e.Str("dir", c.Dir()).Str("container", h.Container).Str("user", h.User).
				Str("sasl", cmp.Or(h.Mechanism, "none")).Bool("tls", c.TLS != nil).Str("role", string(c.Role))
			if c.WebSocket {
				e.Bool("ws", true)
			}
			if h.Rights != nil {
				e.Str("rule", h.Rights.By)
			}
			e.Msg("Connection Opened")
		}
		c.looks = c.In && c.Role == config.RoleNormal && measure.ContainerLabel(h.Container) == onlooker
		if c.looks {
			opened(c.Log.Debug())
			h.OnUse = func() {
				c.looks = false
				opened(c.lines(s, "Connection Opened").Info())
			}
		} else {
			opened(c.lines(s, "Connection Opened").Info())
		}
		if p, is := to.(*admission.Client); is && c.Role == config.RoleRouteContainer && !announcesClose(open) {
			relay.Meet(conn, open)
			c.onContainer(&containers.Container{
				Connection: c.ID, ID: h.Container, Name: c.via, Dialled: c.Connector != nil,
				Conn: c.Driver.Conn(), Do: c.Driver.Do, Terms: p.Terms(), Access: h,
			})
		}
		if onOpen != nil {
			onOpen()
		}
		return nil
	}, func(cc *transport.CloseCause) {
		cause = cc
		c.login.Closed()
		s.Containers.Down(c.ID)
		s.shared.Routes.Pools.Down(c.Driver.Conn())
		s.leave(c, cc)
	})
	c.Handler.Node = s.tokenNode(c)
	c.Handler.Drift = rules
	c.Driver = driver.New(peer.Conn, peer.First, o, cfg, s.tapPeer(c))
	s.state.Begin(&c.Connection)
	s.connections.Store(c, nil)
	stop := context.AfterFunc(ctx, func() {
		if c.pooled { // no longer needed, which is not an error
			c.Driver.Close(nil)
			return
		}
		why := "the router is shutting down"
		if c.Connector != nil && s.Ready() {
			why = "the connector was deleted by management"
		}
		c.Driver.Close(amqp.Errorf(amqp.CondConnectionForced, "%s", why))
	})
	return func(err error) error {
		stop()
		c.login.End()
		s.connections.Delete(c)
		if s.Ready() {
			s.state.Closed(&c.Connection, cause) // before End, so that UnreachableRouters always finds a lost edge router
		}
		s.state.End(&c.Connection)
		s.dropClientRoutes(func(r clientRoute) bool { return r.Client == c.ID })
		s.recordEnd(c, cause, err)
		return s.logEnd(c, cause, err)
	}
}

// name returns the name of the connection in logs.
func (c *connection) name() string { return logging.Conn(c.ID) }

// holderKind says how the peer is kept within its share of memory.
func holderKind(c *connection) buffers.Kind {
	switch {
	case c.Role == config.RoleEdge && c.In:
		return buffers.Edge
	case c.Role.BetweenRouters():
		return buffers.Interior
	}
	return buffers.Client
}

package router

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
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/amqp/driver"
	"sluice/amqp/encoding"
	"sluice/amqp/frames"
	"sluice/amqp/sasl"
	"sluice/amqp/transport"
	"sluice/buffers"
	"sluice/router/admission"
	"sluice/router/containers"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/measure"
	"sluice/router/control/policy"
	"sluice/router/control/tlsprofile"
	"sluice/router/internal/pool"
	"sluice/router/listen"
	"sluice/router/listen/websocket"
	"sluice/router/qd"
	"sluice/router/relay"
)

// A connection is one that the router serves: what others know of it, and what
// only its open needs.
type connection struct {
	live.Connection

	via        string         // name of the listener or connector; may be empty
	listener   string         // the same for logs, where it has an address at least; empty for a connector
	cost       int            // of role inter-router or edge
	properties encoding.Map   // of open, besides those that all connections have
	extra      map[string]any // openProperties of the configuration
	others     []string       // failoverUrls of the listener
	visit      *auth.Visit    // at the service that decides about the login, or nil
	tried      *string        // user whose login has failed; nil for a connector
	token      *tokenLogin    // nil where clients have none

	onContainer func(*containers.Container) // called at the open of a route container
	pooled      bool                        // an additional connection of a connector

	policyVhost string     // of the listener or connector
	from        netip.Addr // of the peer; not valid for a connector
	nearby      bool       // the peer is on this machine
	tenants     bool       // each vhost has addresses of its own
	guest       *policy.Guest
	looks       bool // it only asks management; guarded by the connection's lock
}

// onlooker is the container of "sluice stat". While such a connection only asks management, it is not worth a line: whoever
// looks at the log would fill it. What management is asked to change has lines of its own.
const onlooker = "sluice-stat"

// loginPutOff is the kind of the lines about logins for which there was no time.
const loginPutOff = "login postponed"

// maxTried is the most bytes of a user's name that the log shows: whoever may not
// come in chooses it.
const maxTried = 64

// maxLate is how many clients may connect while there is no memory: somebody has to look what is wrong.
const maxLate = 32

// serveAccepted runs a connection that a listener has accepted.
func (r *Router) serveAccepted(ctx context.Context, l *listener, p *tlsprofile.Profile, peer listen.Peer) {
	if !r.policy.Accept() {
		peer.Conn.Close()
		log := r.log.Sample(r.logs.Throttle(logging.Router, "the router refused a connection (policy)"))
		log.Warn().Str("peer", peer.Conn.RemoteAddr().String()).Msg("the router refused a connection: maxConnections of the policy is reached")
		return
	}
	defer r.policy.Left()
	external := ""
	if p != nil && peer.TLS != nil {
		external = p.Identity(*peer.TLS)
	}
	cfg := r.transportConfig(&l.cfg.Limits)
	tried := ""
	users, token := r.usersOf(l.cfg.UsersFile()), r.tokenLogin(&l.cfg, peer.Conn.RemoteAddr().String(), &tried)
	cfg.SASLServer = func() *sasl.Server {
		s := sasl.NewServer(token.mechanisms(r.serverMechanisms(&l.cfg, users, external, peer.Conn.RemoteAddr().String(), &tried))...)
		if external == "" && slices.Contains(l.cfg.SASLMechanisms, sasl.MechanismExternal) {
			s.Needs = "TLS and a client certificate"
		}
		return s
	}
	var visit *auth.Visit
	if l.service != nil {
		visit = l.service.visit(&l.cfg, peer)
		defer visit.End()
		cfg.SASLServer = visit.Server
	}
	cfg.RequireSASL = l.cfg.AuthenticatePeer
	c := &connection{via: l.cfg.Name, listener: l.Name, cost: l.cfg.Cost, extra: l.cfg.OpenProperties, others: l.cfg.FailoverURLs, tried: &tried, visit: visit, token: token}
	c.Host, c.In, c.Role, c.policyVhost = peer.Conn.RemoteAddr().String(), true, l.cfg.Role, l.cfg.PolicyVhost
	c.tenants = l.cfg.MultiTenant
	c.Profile = p
	c.onContainer = func(b *containers.Container) { r.brokerUp(new(pool.Pool), b, nil) }
	c.whereabouts(peer.Conn)
	if c.Role == config.RoleNormal && buffers.Full() {
		defer r.late.Add(-1)
		if r.late.Add(1) > maxLate {
			peer.Conn.Close()
			log := r.log.Sample(r.logs.Throttle(logging.Router, "the router refused a connection: the memory limit is reached"))
			log.Warn().Str("peer", c.Host).Int("connections", len(r.state.All())).
				Msg("the router refused a connection: the memory limit is reached")
			return
		}
	}
	if l.cfg.RequireEncrypted && peer.TLS == nil {
		peer.Conn.Close()
		log := r.log.Sample(r.logs.Throttle(logging.Router, "Client connection unencrypted"))
		log.Warn().Str("peer", c.Host).Str("listener", l.cfg.Address()).Msg("Client connection unencrypted - forbidden")
		return
	}
	r.serve(ctx, c, &l.cfg.Limits, cfg, peer, driver.Options{HandshakeTimeout: l.cfg.HandshakeTimeout}, nil)
}

// serveDialled runs a connection that a connector has made.
func (r *Router) serveDialled(ctx context.Context, cn *connector, at listen.Place, peer listen.Peer) (bool, error) {
	id := r.cfg.Router.ID
	if cn.ownID.Load() {
		id += "/" + cn.Name
	}
	c := &connection{onContainer: func(b *containers.Container) { r.brokerUp(&cn.pool, b, r.dialPooled(ctx, cn, at, id)) }}
	err := r.serveOutgoing(ctx, cn, c, id, at, peer, func() { cn.Opened(c.Driver.Conn().Remote().Properties) })
	if cn.cfg.Role == config.RoleRouteContainer && idTaken(err) {
		cn.ownID.Store(!cn.ownID.Load())
	}
	return c.Opened, err
}

// serveOutgoing runs c with the settings of a connector, and with id as its container-id.
func (r *Router) serveOutgoing(ctx context.Context, cn *connector, c *connection, id string, at listen.Place, peer listen.Peer, onOpen func()) error {
	cc := &cn.cfg
	token, err := auth.Secret(""), error(nil)
	if cc.SASLTokenFile != "" {
		if token, err = auth.ReadToken(cc.SASLTokenFile); err != nil {
			peer.Conn.Close()
			return fmt.Errorf("saslTokenFile cannot be read: %w", err)
		}
	}
	cfg := r.transportConfig(&cc.Limits)
	cfg.Client, cfg.Hostname, cfg.ContainerID = true, at.Host, id
	cfg.SASLClient = sasl.NewClient(sasl.Credentials{
		User:     cc.SASLUsername,
		Password: cc.SASLPassword.Reveal(),
		Token:    token.Reveal(),
		External: peer.TLS != nil && len(cn.TLS(at).Certificates) > 0,
		TLS:      peer.TLS != nil,
		Allowed:  cc.SASLMechanisms,
	})
	c.via, c.cost, c.extra, c.policyVhost = cc.Name, cc.Cost, cc.OpenProperties, cc.PolicyVhost
	c.Profile = cn.profile
	c.Host, c.Connector, c.Role = at.Address, &cn.Connector, cc.Role
	return explain(c, r.serve(ctx, c, &cc.Limits, cfg, peer, driver.Options{}, onOpen))
}

// idTaken tells whether a peer has closed a connection because it knows another one with the
// same container-id. ActiveMQ does so (§2.7.1 says nothing of it).
func idTaken(err error) bool {
	var e *amqp.Error
	if !errors.As(err, &e) || e.Condition != amqp.CondInvalidField || e.Info == nil {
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

func (r *Router) transportConfig(l *config.Limits) transport.Config {
	return transport.Config{
		ContainerID:         r.cfg.Router.ID,
		MaxFrameSize:        l.MaxFrameSize,
		ChannelMax:          uint16(l.MaxSessions - 1),
		HandleMax:           l.MaxLinks - 1,
		IdleTimeout:         l.IdleTimeout,
		OfferedCapabilities: []amqp.Symbol{qd.CapRelay},
		SessionBytes:        int(l.SessionBytes),
		MaxSessionFrames:    l.MaxSessionFrames,
		TuneWindows:         !l.FixedWindows().SessionBytes,
	}
}

// openProperties encodes the properties of open: who this is, the number of the
// connection, where else clients may go, and what the configuration adds.
func (r *Router) openProperties(c *connection) []byte {
	m := encoding.Map{
		{Key: amqp.Symbol("product"), Value: qd.Product},
		{Key: amqp.Symbol("version"), Value: r.version},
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
	b, err := encoding.AppendAny(nil, m)
	if err != nil {
		of := fmt.Sprintf("listener %q", c.listener)
		if c.Connector != nil {
			of = fmt.Sprintf("connector %q", c.Connector.Name)
		}
		r.log.Error().Msgf("the router does not send the openProperties of %s: %s", of, amqp.Text(err))
		b, _ = encoding.AppendAny(nil, m[:own])
	}
	return b
}

// failoverList is the form in which clients of Qpid Dispatch expect other
// servers: a list of maps.
func failoverList(urls []string) []any {
	var list []any
	for _, u := range urls {
		scheme, rest, ok := strings.Cut(u, "://")
		if !ok {
			scheme, rest = "", u
		}
		host, port, err := net.SplitHostPort(rest)
		if err != nil {
			host, port = strings.Trim(rest, "[]"), "5672"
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

// serverMechanisms returns what a listener offers to one client: what the
// configuration allows and what can work on this connection, whose client has the address
// from. The name of a user who is not let in with a password is left in tried. It is called under
// the lock of the connection.
func (r *Router) serverMechanisms(l *config.Listener, users *auth.Users, external, from string, tried *string) (mechs []sasl.ServerMechanism) {
	if external != "" && l.Allows(sasl.MechanismExternal) {
		mechs = append(mechs, &sasl.External{Identity: external})
	}
	if users != nil {
		mechs = append(mechs, r.passwordMechanisms(l, users, auth.Source(from), tried)...)
	}
	if l.Allows(sasl.MechanismAnonymous) {
		mechs = append(mechs, &sasl.Anonymous{})
	}
	return mechs
}

// passwordMechanisms are those for users who have a password.
func (r *Router) passwordMechanisms(l *config.Listener, u *auth.Users, from netip.Addr, tried *string) (mechs []sasl.ServerMechanism) {
	ended := func(user string, ok bool) {
		if !ok {
			*tried = user[:min(len(user), maxTried)]
		}
	}
	for _, mechanism := range sasl.ScramMechanisms {
		if !l.Allows(mechanism) || !u.Offers(mechanism, slices.Contains(l.SASLMechanisms, mechanism)) {
			continue
		}
		mechs = append(mechs, &sasl.Scram{Mechanism: mechanism, Lookup: func(user string) sasl.ScramLogin {
			login := r.logins.Scram(u, mechanism, from, user)
			verify := login.Verify
			login.Verify = func(ctx context.Context, response []byte, prove func(sasl.ScramKeys) bool) (string, bool, error) {
				identity, ok, err := verify(ctx, response, prove)
				ended(user, ok)
				return identity, ok, err
			}
			return login
		}})
	}
	if l.Allows(sasl.MechanismPlain) {
		mechs = append(mechs, &sasl.Plain{Verify: func(ctx context.Context, user, password string) (string, bool, error) {
			identity, ok, err := r.logins.Verify(ctx, u, auth.Login{From: from, User: user, Password: password})
			ended(user, ok)
			return identity, ok, err
		}})
	}
	return mechs
}

// serve runs a connection until it has ended.
func (r *Router) serve(ctx context.Context, c *connection, limits *config.Limits, cfg transport.Config, peer listen.Peer, o driver.Options, onOpen func()) error {
	if t, ok := peer.Conn.(*net.TCPConn); ok {
		t.SetNoDelay(true)
	}
	_, c.WebSocket = peer.Conn.(*websocket.Conn)
	c.ID, c.TLS, c.Greeted, c.Started = r.state.NextID(), peer.TLS, peer.Began, time.Now()
	c.Log = r.logs.Logger(logging.Server).With().Str("conn", c.name()).Str("peer", c.Host).Logger()
	if c.Connector != nil {
		c.Log = c.Log.Sample(r.logs.Unless(logging.Server, c.Connector.Quiet))
	}
	o.Trusted = c.Role.BetweenRouters()
	to := peers[c.Role](r, c, &cfg, limits)
	cfg.Properties = r.openProperties(c)
	c.Traced, c.LogMessages = limits.Trace, limits.LogMessages
	cfg.Trace = r.state.Tracer(&c.Connection)
	var cause *transport.CloseCause
	c.Handler = admission.NewConnection(r.shared, to, c.Log, func(h *admission.Connection, conn *transport.Conn, open *frames.Open) *amqp.Error {
		if c.outdated() {
			return errOutdated
		}
		if refusal := r.ask(c, to, h, conn, open); refusal != nil {
			return refusal
		}
		if slices.Contains(open.DesiredCapabilities, qd.CapAuthz) && h.User != policy.Anonymous {
			// It asks for a client of its own: this router is its authServicePlugin.
			c.say("authenticated-identity", encoding.Map{{Key: "sub", Value: h.User}})
			conn.Config().Properties = r.openProperties(c)
		}
		if c.Opened = true; c.In {
			r.state.Taken(h.User, c.Host)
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
		if c.looks = c.In && c.Role == config.RoleNormal && measure.ContainerLabel(h.Container) == onlooker; c.looks {
			opened(c.Log.Debug())
			h.OnUse = func() {
				c.looks = false
				log := c.lines(r, "Connection Opened")
				opened(log.Info())
			}
		} else {
			log := c.lines(r, "Connection Opened")
			opened(log.Info())
		}
		if p, is := to.(*admission.Client); is && c.Role == config.RoleRouteContainer {
			relay.Meet(conn, open)
			c.onContainer(&containers.Container{Connection: c.ID, ID: h.Container, Name: c.via, Conn: c.Driver.Conn(), Do: c.Driver.Do, Terms: p.Terms()})
		}
		if onOpen != nil {
			onOpen()
		}
		r.watchToken(c)
		return nil
	}, func(cc *transport.CloseCause) {
		cause = cc
		r.containers.Down(c.ID)
		r.shared.Routes.Pools.Down(c.Driver.Conn())
		r.leave(c, cc)
	})
	c.Handler.Node = r.tokenNode(c)
	c.Driver = driver.New(peer.Conn, peer.First, o, cfg, c.Handler)
	r.state.Begin(&c.Connection)
	stop := context.AfterFunc(ctx, func() {
		if c.pooled { // no longer needed, which is not an error
			c.Driver.Close(nil)
			return
		}
		c.Driver.Close(amqp.Errorf(amqp.CondConnectionForced, "the router is shutting down"))
	})
	err := c.Driver.Run()
	stop()
	c.token.end()
	r.state.End(&c.Connection)
	if r.Ready() && (cause == nil || !cause.Remote) {
		r.state.Vanished(&c.Connection)
	}
	r.dropRoutesTo(&c.Connection)
	return r.logEnd(c, cause, err)
}

// name is that of the connection in logs.
func (c *connection) name() string { return logging.Conn(c.ID) }

// logEnd writes the one line that says what a connection did and why it ended. A
// peer that never sent a frame is a probe or a port scan, and not worth a line.
func (r *Router) logEnd(c *connection, cause *transport.CloseCause, err error) error {
	event := func() *zerolog.Event { // only one that is used counts
		switch {
		case !c.Opened || c.looks:
			return c.Log.Debug()
		case c.Role.BetweenRouters() && r.Ready(): // another router is missed
			return c.Log.Warn()
		}
		log := c.lines(r, "Connection Closed")
		return log.Info()
	}
	switch {
	case errors.Is(err, io.EOF) && !c.Opened && c.token.why() != "": // the client knows already
		log := c.Log.Sample(r.logs.Throttle(logging.Server, "authentication failed"))
		c.account(log.Warn()).Str("tried", strings.ToValidUTF8(*c.tried, "\uFFFD")).Str("because", c.token.why()).Msg("Connection Closed: authentication failed")
		r.state.Refused(*c.tried, c.Host, c.token.why())
		return err
	case errors.Is(err, io.EOF) && c.WebSocket && c.Driver.Conn().Unanswered() != "":
		c.account(c.Log.Debug()).Msg("Connection Closed: a web page asked for the login mechanisms, and did not log in")
		return err
	case errors.Is(err, io.EOF) && c.In && c.Driver.Conn().Unanswered() != "":
		log := c.Log.Sample(r.logs.Throttle(logging.Server, "authentication failed"))
		c.account(log.Warn()).Msg("Connection Closed: " + c.Driver.Conn().Unanswered())
		r.state.Refused("", c.Host, c.Driver.Conn().Unanswered())
		return err
	case c.In && stranger(c.Driver.Conn(), cause) != "":
		log := c.Log.Sample(r.logs.Throttle(logging.Server, "Connection Closed (not AMQP 1.0)"))
		log.Warn().Str("listener", c.listener).Msg("Connection Closed: " + stranger(c.Driver.Conn(), cause))
		return err
	case errors.Is(err, io.EOF) && !closedFor(cause):
		c.account(event()).Msg("Connection Closed: " + amqp.SocketClosed)
		return err
	case cause != nil && cause.Err != nil:
		kind := "Connection Closed with an error"
		switch {
		case cause.Err.Condition == amqp.CondUnauthorizedAccess:
			kind = "authentication failed"
			if c.In && !c.Opened && !cause.Remote {
				r.state.Refused(cmp.Or(c.triedAs(), c.Handler.User), c.Host, cmp.Or(c.token.why(), cause.Err.Description))
			}
		case cause.Err.Condition == amqp.CondInternalError && !c.Opened: // as transport ends a login that could not be checked
			kind = loginPutOff
		case cause.Err.Condition == amqp.CondNotAllowed && c.In && c.Role.BetweenRouters() && !cause.Remote: // its id is taken
			r.state.Refused("router "+c.Handler.Container, c.Host, cause.Err.Description)
		}
		log := c.Log
		if c.Connector == nil || c.pooled { // which have pauses, and times when they are quiet
			log = c.Log.Sample(r.logs.Throttle(logging.Server, kind))
		}
		switch {
		case cause.Err == errTokenExpired: // as the client has known it would
		case cause.Err.Condition == amqp.CondConnectionForced && !cause.Remote && err == nil:
			// On our own account: a shutdown.
			log = c.lines(r, "Connection Closed")
			event = func() *zerolog.Event { return log.Info() }
		case c.Driver.Conn().FramesIn > 0 || cause.Err.Condition == amqp.CondUnauthorizedAccess:
			event = func() *zerolog.Event { return log.Warn() }
		}
		e := c.account(event())
		if tried := c.triedAs(); tried != "" {
			e.Str("tried", strings.ToValidUTF8(tried, "\uFFFD"))
		}
		if why := c.token.why(); why != "" && !c.Opened {
			e.Str("because", why)
		}
		switch {
		case cause.Lost: // nobody has closed it
		case cause.Remote:
			e.Str("condition", string(cause.Err.Condition)).Str("by", "peer")
		default:
			e.Str("condition", string(cause.Err.Condition)).Str("by", "router")
		}
		e.Msg("Connection Closed: " + cause.Err.Description)
		if cause.Remote && c.Opened {
			return cause.Err
		}
		return failure{cause.Err}
	case err != nil:
		c.account(event()).Err(err).Msg("Connection Closed")
		return err
	}
	c.account(event()).Msg("Connection Closed")
	return nil
}

// triedAs is the user whose login has failed; empty if that is not known.
func (c *connection) triedAs() string {
	switch {
	case c.visit != nil && !c.Opened:
		return c.visit.Tried[:min(len(c.visit.Tried), maxTried)]
	case c.tried != nil:
		return *c.tried
	}
	return ""
}

// closedFor tells whether this end has closed the connection because of something that the peer has done. Many clients just
// close their socket then.
func closedFor(cause *transport.CloseCause) bool {
	return cause != nil && !cause.Remote && cause.Err != nil && cause.Err.Condition != amqp.CondConnectionForced
}

// lines is the log for lines of one kind that each connection has. Clients can
// provoke many of them; routers, and those that this router has connected to, are
// few, and each of their lines matters.
func (c *connection) lines(r *Router, kind string) zerolog.Logger {
	if !c.In && !c.pooled || c.Role.BetweenRouters() {
		return c.Log
	}
	return c.Log.Sample(r.logs.Throttle(logging.Server, kind))
}

// account adds what a connection that has ended has done: whose it was, for how
// long, and the bytes of its socket and the messages that it has carried.
func (c *connection) account(e *zerolog.Event) *zerolog.Event {
	e.Str("for", time.Since(c.Started).Round(time.Millisecond).String())
	if !c.Opened {
		if c.Handler.User != "" { // who has logged in, and was refused then
			e.Str("user", c.Handler.User)
		}
		return e
	}
	t := c.Carried()
	return e.Str("container", c.Handler.Container).Str("user", c.Handler.User).
		Uint64("bytesIn", c.Driver.BytesIn.Load()).Uint64("bytesOut", c.Driver.BytesOut.Load()).
		Uint64("messagesIn", t.In.Deliveries).Uint64("messagesOut", t.Out.Deliveries)
}

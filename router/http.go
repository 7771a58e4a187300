package router

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"

	"github.com/rs/zerolog"

	"sluice/amqp/driver"
	"sluice/router/address"
	"sluice/router/control/auth"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/policy"
	"sluice/router/control/tlsprofile"
	"sluice/router/control/web"
	"sluice/router/listen"
	"sluice/router/listen/websocket"
)

// An httpListener serves health, metrics, files, and AMQP over WebSockets. TLS is
// told from clear text as on any other listener.
type httpListener struct {
	listener
	router  *Router
	profile *tlsprofile.Profile // nil for none
	queue   *web.Queue          // from the listener to the server
	log     zerolog.Logger
	sockets sync.WaitGroup // WebSockets that are served
}

func (r *Router) listenHTTP(cfg config.Listener) (*httpListener, error) {
	p, err := r.profile(cfg.SSLProfile)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cfg.Pos, err)
	}
	service, err := r.authService(cfg.SASLPlugin)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cfg.Pos, err)
	}
	h := &httpListener{listener: listener{cfg: cfg, service: service}, router: r, profile: p, log: r.logs.Logger(logging.HTTP)}
	h.Name, h.Log = listenerName(&cfg), h.log
	h.Throttle = func(kind string) zerolog.Sampler { return r.logs.Throttle(logging.HTTP, kind) }
	if h.Balancer, err = balancer(&cfg); err != nil {
		return nil, err
	}
	h.ClientCert = asksFor(cfg.ClientAuth())
	h.Handshake = cfg.HandshakeTimeout
	if h.Handshake == 0 {
		h.Handshake = driver.DefaultHandshakeTimeout
	}
	if p != nil {
		h.TLS = func() *tls.Config { return p.Server(cfg.ClientAuth()) }
	}
	h.Serve = func(_ context.Context, peer listen.Peer) {
		if peer.TLS != nil {
			h.queue.Put(peer.Socket())
		} else {
			h.queue.Put(web.NoAMQP(peer.Socket()))
		}
	}
	if err := h.Listen(r.sockets, cfg.Network(), cfg.Address()); err != nil {
		return nil, listenError(cfg, r.holder(&cfg), err)
	}
	h.queue = web.NewQueue(h.Addr())
	r.mu.Lock()
	r.http = append(r.http, h)
	r.mu.Unlock()
	logging.Notice(&h.log).Msgf("Listening for HTTP on %s", h.Addr())
	return h, nil
}

// run serves until ctx is done and all WebSockets have ended.
func (h *httpListener) run(ctx context.Context) {
	o := web.Options{
		Name:       h.router.cfg.Router.ID,
		Healthz:    h.cfg.Healthz,
		Ready:      h.router.Readiness,
		Shortage:   h.router.state.Shortage,
		Root:       h.cfg.HTTPRootDir,
		RequireTLS: h.cfg.RequireSSL || h.cfg.RequireEncrypted,
		Auth:       h.auth(),
		Alerts:     h.router.alerts,
		Guide:      h.router.guide,
	}
	if h.cfg.Metrics && !h.cfg.MultiTenant { // they name the addresses of all tenants
		o.Metrics, o.MayMeasure = h.router.metrics, h.mayMeasure
	}
	if h.cfg.WebSockets {
		o.AMQP = func(w http.ResponseWriter, r *http.Request) { h.webSocket(ctx, w, r) }
	}
	h.sockets.Go(func() { h.Run(ctx) })
	log := h.log.Sample(h.router.logs.Throttle(logging.HTTP, "HTTP connection failed"))
	web.Serve(ctx, h.queue, h.dropOutdated(web.Handler(o)), log)
	h.sockets.Wait()
}

// dropOutdated applies closeOutdated to HTTP keep-alive connections, whose client certificate may have
// been revoked. HTTP clients repeat the request on a new connection.
func (h *httpListener) dropOutdated(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && h.profile != nil && h.profile.Outdated(web.HandshakeStart(r)) {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
}

// auth says who may ask for the resources.
func (h *httpListener) auth() *web.Auth {
	if !h.cfg.AuthenticatePeer {
		return nil
	}
	a := new(web.Auth)
	if h.cfg.TakesPasswords() {
		a.Verify = func(ctx context.Context, from, user, password string) (bool, error) {
			users := h.router.usersOf(h.cfg.UsersFile())
			if users == nil {
				return false, nil
			}
			ctx, cancel := context.WithTimeout(ctx, h.Handshake)
			defer cancel()
			_, ok, err := h.router.logins.Verify(ctx, users, auth.Login{From: auth.Source(from), User: user, Password: password})
			if errors.Is(err, context.DeadlineExceeded) {
				err = auth.ErrBusy
			}
			if errors.Is(err, auth.ErrBusy) { // or else the client has gone
				log := h.log.Sample(h.router.logs.Throttle(logging.HTTP, loginPutOff))
				log.Warn().Str("peer", from).Str("listener", h.Name).Str("tried", strings.ToValidUTF8(user[:min(len(user), maxTried)], "\uFFFD")).
					Msg("HTTP request refused: " + err.Error())
			}
			return ok, err
		}
	}
	return a
}

// mayMeasure tells why somebody may not see the metrics, which name all clients and addresses: whoever has logged in needs the right
// to ask management for them.
func (h *httpListener) mayMeasure(r *http.Request) error {
	if !h.cfg.AuthenticatePeer {
		return websocket.CheckHost(r, h.cfg.WebSocketOrigins)
	}
	rules := h.router.policy.Rules()
	if !rules.Enabled() {
		return nil
	}
	user, _, _ := r.BasicAuth()
	if h.profile != nil && r.TLS != nil && len(r.TLS.VerifiedChains) > 0 {
		user = h.profile.Identity(*r.TLS)
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	from, _ := netip.ParseAddrPort(r.RemoteAddr)
	caller := policy.Caller{Vhost: cmp.Or(h.cfg.PolicyVhost, host), User: user, Host: from.Addr().Unmap()}
	d := rules.Decide(caller)
	if d.Refused != "" {
		return errors.New(d.Refused)
	}
	if rights := d.Rights(&caller); !rights.May(true, address.Management) {
		return fmt.Errorf("user %q may not see metrics; to allow it, add %s to the targets of %s", user, address.Management, rights.By)
	}
	return nil
}

// webSocket serves the AMQP connection that a request becomes.
func (h *httpListener) webSocket(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if !h.router.Ready() {
		http.Error(w, "the router is starting or shutting down", http.StatusServiceUnavailable)
		return
	}
	c, err := websocket.Accept(w, r, websocket.Options{Origins: h.cfg.WebSocketOrigins})
	if err != nil {
		e := h.log.Debug()
		var origin *websocket.OriginError
		if errors.As(err, &origin) {
			log := h.log.Sample(h.router.logs.Throttle(logging.HTTP, "WebSocket refused"))
			e = log.Warn()
		}
		e.Str("peer", r.RemoteAddr).Str("listener", h.Name).
			Str("subprotocols", r.Header.Get("Sec-WebSocket-Protocol")).Msg("WebSocket refused: " + err.Error())
		return
	}
	h.sockets.Add(1)
	defer h.sockets.Done()
	defer c.Finish()
	h.router.serveAccepted(ctx, &h.listener, h.profile, listen.Peer{Conn: c, TLS: r.TLS, Began: web.HandshakeStart(r)})
}

func (h *httpListener) close() { h.Close() }

// HTTPAddrs returns the addresses on which HTTP is listened for.
func (r *Router) HTTPAddrs() []net.Addr {
	r.mu.Lock()
	defer r.mu.Unlock()
	var addrs []net.Addr
	for _, h := range r.http {
		addrs = append(addrs, h.Addr())
	}
	return addrs
}

// Readiness says what the router waits for before it serves, and nothing when it does.
func (r *Router) Readiness() string {
	if !r.Ready() || r.leaving.Load() {
		return "the router is starting or shutting down"
	}
	if why := r.linking(); why != "" {
		return why
	}
	return r.joining()
}

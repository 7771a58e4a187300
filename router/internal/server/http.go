package server

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"time"

	"sluice/amqp/transport"
	"sluice/router/access"
	"sluice/router/address"
	"sluice/router/control/auth"
	"sluice/router/control/login"
	"sluice/router/control/measure"
	"sluice/router/control/policy"
	"sluice/router/control/web"
	"sluice/router/listen"
	"sluice/router/listen/websocket"
)

// serveHTTP serves health checks, metrics, files and WebSockets. It returns when ctx is done and the WebSocket connections
// have ended, which outlive their listener like all other AMQP connections.
func (l *listener) serveHTTP(ctx context.Context) {
	o := l.server.Web
	o.Healthz = l.cfg.Healthz
	o.Root = l.cfg.HTTPRootDir
	o.RequireTLS = l.cfg.RequireSSL || l.cfg.RequireEncrypted
	o.Auth = l.auth()
	o.MayMeasure, o.HidesNames = l.mayMeasure, l.hidesNames
	if !l.cfg.AuthenticatePeer {
		o.MayReadFiles = func(r *http.Request) error { return websocket.CheckHost(r, l.cfg.WebSocketOrigins) }
	}
	if !l.cfg.Metrics || l.cfg.MultiTenant { // metrics name the addresses of all tenants
		o.Metrics = nil
	}
	if l.cfg.WebSockets {
		o.AMQP = func(w http.ResponseWriter, r *http.Request) { l.webSocket(l.server.lifetime, w, r) }
	}
	log := l.Log.Sample(l.Throttle("HTTP connection failed"))
	_ = web.Serve(ctx, l.queue, l.dropOutdated(l.guard(web.Handler(o))), log)
	l.webSockets.Wait()
}

// guard handles panics in place of net/http's recovery, which would also swallow a panic that happens while a lock of the
// router is held.
func (l *listener) guard(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !l.Faults.Guard(transport.FaultScopes.HTTP, func() { next.ServeHTTP(w, r) }) {
			panic(http.ErrAbortHandler)
		}
	})
}

// dropOutdated applies closeOutdated, the CAs and the CRLs to HTTP keep-alive connections, whose client certificate may no
// longer be valid. HTTP clients repeat the request on a new connection.
func (l *listener) dropOutdated(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.TLS != nil && l.profile != nil && l.isOutdated(r.TLS, web.HandshakeStart(r)) {
			panic(http.ErrAbortHandler)
		}
		next.ServeHTTP(w, r)
	})
}

func (l *listener) isOutdated(state *tls.ConnectionState, began time.Time) bool {
	if l.profile.Outdated(began) || l.server.checkRevoked(state) != nil {
		return true
	}
	now := l.profile.Authorities(l.profile, began)
	return now.CheckRevoked(state.PeerCertificates, false) != nil || now.CheckIssuer(state.PeerCertificates, false) != nil
}

// auth returns the authentication for HTTP requests, or nil if the listener does not have authenticatePeer.
func (l *listener) auth() *web.Auth {
	if !l.cfg.AuthenticatePeer {
		return nil
	}
	a := new(web.Auth)
	if l.cfg.TakesPasswords() {
		a.Verify = func(ctx context.Context, from, user, password string) (bool, error) {
			ctx, cancel := context.WithTimeout(ctx, l.Handshake)
			defer cancel()
			_, ok, err := l.server.logins.Verify(ctx, l.users, auth.Login{From: auth.Source(from), User: user, Password: password})
			if errors.Is(err, context.DeadlineExceeded) {
				err = auth.ErrBusy
			}
			if errors.Is(err, auth.ErrBusy) { // any other error means that the client has gone
				log := l.Log.Sample(l.Throttle(loginPutOff))
				log.Warn().Str("peer", from).Str("listener", l.Name).Str("tried", login.ForLog(user)).
					Msg("HTTP request refused: " + err.Error())
			}
			if !ok && err == nil {
				l.server.state.RecordRefusal(measure.Refusal{
					Kind: measure.LoginRefusal, User: login.ForLog(user), Host: from,
					Rule: "HTTP authentication", Reason: "the user or the password is wrong",
				})
			}
			return ok, err
		}
	}
	return a
}

// mayMeasure returns an error if a request may not see the metrics. Metrics name all clients and addresses, so a request needs
// the right to send to management. Without a login, two kinds of request are exempt: local ones, and those at a listener
// without WebSockets, which exists only for monitoring and has hidesNames instead.
func (l *listener) mayMeasure(r *http.Request) error {
	if !l.cfg.AuthenticatePeer {
		if l.cfg.PolicyVhost != "" && l.server.Policy.Rules().IsTenant(l.cfg.PolicyVhost) {
			return errTenantMetrics
		}
		_, local := l.locate(r)
		if err := websocket.CheckHost(r, l.cfg.WebSocketOrigins); err != nil || local || !l.cfg.WebSockets {
			return err
		}
	}
	return l.checkManagement(r)
}

// hidesNames reports whether a request at a port for monitoring gets the metrics without the names of addresses and clients.
func (l *listener) hidesNames(r *http.Request) bool {
	if _, local := l.locate(r); local || !l.cfg.HidesNames() {
		return false
	}
	return !l.hasCertificate(r) || l.checkManagement(r) != nil
}

func (l *listener) locate(r *http.Request) (from netip.Addr, local bool) {
	return locate(web.Conn(r), proxied(r) || l.cfg.BehindProxy)
}

func (l *listener) hasCertificate(r *http.Request) bool {
	return l.profile != nil && r.TLS != nil && len(r.TLS.VerifiedChains) > 0
}

// checkManagement returns an error unless the user of a request for metrics may send to management.
func (l *listener) checkManagement(r *http.Request) error {
	rules := l.server.Policy.Rules()
	from, _ := l.locate(r)
	user, alias := access.Anonymous, ""
	if l.hasCertificate(r) {
		user, alias = l.profile.Identity(*r.TLS), l.profile.LegacyIdentity(*r.TLS)
	} else if l.cfg.AuthenticatePeer {
		user, _, _ = r.BasicAuth() // web.Auth has verified it
	}
	host := r.Host
	if name, _, err := net.SplitHostPort(host); err == nil {
		host = name
	}
	p, d := rules.Admit(policy.Caller{Vhost: host, User: user, Alias: alias, Host: from}.At(l.cfg))
	switch v := p.Decide(access.Send, address.Management); {
	case d.Refused == "" && v.Err == nil:
		return nil
	case !l.cfg.AuthenticatePeer: // it would be bad advice to give every browser the right to management
		return errPublicMetrics
	case d.Refused != "":
		return errors.New(d.Refused)
	case p.Tenant != "":
		return errTenantMetrics
	default:
		return fmt.Errorf("user %q may not see metrics; to allow it, add %s to the targets of %s", user, address.Management, v.Rule)
	}
}

var errPublicMetrics = errors.New("this port also serves AMQP clients, so the policy applies to /metrics, and does not let this client use $management; " +
	"scrape a listener that has http: yes and websockets: no")

var errTenantMetrics = errors.New("a tenant may not see metrics, which name the addresses of all tenants")

// webSocket serves the AMQP connection that a request becomes.
func (l *listener) webSocket(ctx context.Context, w http.ResponseWriter, r *http.Request) {
	if !l.server.Ready() {
		http.Error(w, "the router is starting or shutting down", http.StatusServiceUnavailable)
		return
	}
	c, err := websocket.Accept(w, r, websocket.Options{Origins: l.cfg.WebSocketOrigins})
	if err != nil {
		e := l.Log.Debug()
		if _, is := errors.AsType[*websocket.OriginError](err); is {
			log := l.Log.Sample(l.Throttle("WebSocket refused"))
			e = log.Warn()
			l.recordSocket(r.RemoteAddr, "WebSocket", err.Error())
		}
		e.Str("peer", r.RemoteAddr).Str("listener", l.Name).
			Str("subprotocols", r.Header.Get("Sec-WebSocket-Protocol")).Msg("WebSocket refused: " + err.Error())
		return
	}
	l.webSockets.Add(1)
	l.server.serveAccepted(ctx, l, listen.Peer{Conn: c, TLS: r.TLS, Began: web.HandshakeStart(r), Proxied: proxied(r), Origin: websocket.ForeignOrigin(r)}, func() {
		c.Finish()
		l.webSockets.Done()
	})
}

// proxied reports whether a request has the headers of a reverse proxy.
func proxied(r *http.Request) bool {
	for name := range r.Header {
		if name == "Forwarded" || name == "Via" || name == "X-Real-Ip" || strings.HasPrefix(name, "X-Forwarded-") {
			return true
		}
	}
	return false
}

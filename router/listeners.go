package router

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"syscall"

	"github.com/rs/zerolog"

	"sluice/amqp/driver"
	"sluice/router/control/config"
	"sluice/router/control/hosts"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/listen"
)

// A listener is a listen.Listener with its configuration, its connections, and what ends it.
type listener struct {
	listen.Listener
	cfg     config.Listener
	service *authService // that decides about logins, or nil
	stop    func()       // once it runs
}

// Listeners are those for AMQP and then those for HTTP.
func (r *Router) Listeners() (list []config.Listener) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.listeners {
		list = append(list, l.cfg)
	}
	for _, h := range r.http {
		list = append(list, h.cfg)
	}
	return list
}

// ListenerWhere returns the first listener that matches.
func (r *Router) ListenerWhere(match func(*config.Listener) bool) (config.Listener, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, l := range r.listeners {
		if match(&l.cfg) {
			return l.cfg, true
		}
	}
	for _, h := range r.http {
		if match(&h.cfg) {
			return h.cfg, true
		}
	}
	return config.Listener{}, false
}

// CreateListener begins to listen while the router runs.
func (r *Router) CreateListener(cfg config.Listener) error {
	cfg.Pos = config.Position{}
	if name := cfg.OAuthProvider; name != "" && r.OAuthProvider(name) == nil {
		return fmt.Errorf("there is no oauthProvider named %q; add it to the configuration and reload", name)
	}
	if err := r.loadUsers(&cfg); err != nil {
		return plainly(err)
	}
	accepting, serving := r.running.contexts()
	if cfg.HTTP {
		h, err := r.listenHTTP(cfg)
		if err != nil {
			return plainly(err)
		}
		if err = r.begin(serving, h.run, &h.stop); err != nil {
			h.close()
		}
		return err
	}
	l, err := r.listenAMQP(cfg)
	if err != nil {
		return plainly(err)
	}
	if err = r.begin(accepting, l.Run, &l.stop); err != nil {
		l.Close()
	}
	return err
}

// plainly leaves the place out of an error that is about no file.
func plainly(err error) error {
	text := strings.TrimPrefix(err.Error(), config.Position{}.String()+": ")
	text, _, _ = strings.Cut(text, ", or use --")
	text, _, _ = strings.Cut(text, "; use --")
	return errors.New(text)
}

// DeleteListener stops listening. AMQP connections that were accepted stay; those
// over WebSockets end with their listener.
func (r *Router) DeleteListener(cfg config.Listener) error {
	same := func(l *config.Listener) bool {
		return l.HTTP == cfg.HTTP && l.Name == cfg.Name && l.Host == cfg.Host && l.Port == cfg.Port
	}
	r.mu.Lock()
	if i := slices.IndexFunc(r.http, func(h *httpListener) bool { return same(&h.cfg) }); i >= 0 {
		h := r.http[i]
		r.http = slices.Delete(r.http, i, i+1)
		stop := h.stop
		r.mu.Unlock()
		h.close()
		if stop != nil {
			stop()
		}
		logging.Notice(&h.log).Msgf("Stopped listening for HTTP on %s: the listener was deleted", h.Addr())
		return nil
	}
	i := slices.IndexFunc(r.listeners, func(l *listener) bool { return same(&l.cfg) })
	if i < 0 {
		r.mu.Unlock()
		return management.ErrNotFound
	}
	l := r.listeners[i]
	r.listeners = slices.Delete(r.listeners, i, i+1)
	r.mu.Unlock()
	l.Close()
	log := r.logs.Logger(logging.Server)
	logging.Notice(&log).Msgf("Stopped listening on %s: the listener was deleted", l.Addr())
	return nil
}

func (r *Router) listenAMQP(cfg config.Listener) (*listener, error) {
	p, err := r.profile(cfg.SSLProfile)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cfg.Pos, err)
	}
	service, err := r.authService(cfg.SASLPlugin)
	if err != nil {
		return nil, fmt.Errorf("%v: %w", cfg.Pos, err)
	}
	l := &listener{cfg: cfg, service: service}
	l.Name, l.Log = listenerName(&cfg), r.logs.Logger(logging.Server)
	l.Throttle = func(kind string) zerolog.Sampler { return r.logs.Throttle(logging.Server, kind) }
	if l.Balancer, err = balancer(&cfg); err != nil {
		return nil, err
	}
	l.RequireTLS = cfg.RequireSSL
	l.ClientCert = asksFor(cfg.ClientAuth())
	l.Handshake = cfg.HandshakeTimeout
	if l.Handshake == 0 {
		l.Handshake = driver.DefaultHandshakeTimeout
	}
	if p != nil {
		l.TLS = func() *tls.Config { return p.Server(cfg.ClientAuth()) }
	}
	l.Serve = func(ctx context.Context, peer listen.Peer) { r.serveAccepted(ctx, l, p, peer) }
	if err := l.Listen(r.sockets, cfg.Network(), cfg.Address()); err != nil {
		return nil, listenError(cfg, r.holder(&cfg), err)
	}
	r.mu.Lock()
	r.listeners = append(r.listeners, l)
	r.mu.Unlock()
	log := r.logs.Logger(logging.Server)
	logging.Notice(&log).Str("role", string(cfg.Role)).Bool("tls", p != nil).Msgf("Listening on %s", l.Addr())
	return l, nil
}

// balancer returns what tells whether an address is that of a load balancer; nil without load balancers.
func balancer(l *config.Listener) (func(netip.Addr) bool, error) {
	if len(l.ProxyProtocolFrom) == 0 {
		return nil, nil
	}
	h, err := hosts.Parse(l.ProxyProtocolFrom)
	if err != nil {
		return nil, fmt.Errorf("%v: proxyProtocolFrom: %w", l.Pos, err)
	}
	return h.Has, nil
}

// listenerName names a listener in logs.
func listenerName(l *config.Listener) string {
	if l.Name != "" {
		return l.Name
	}
	return l.Address()
}

// asksFor says in a log what TLS asks of clients.
func asksFor(a tls.ClientAuthType) string {
	switch a {
	case tls.NoClientCert:
		return "not asked for"
	case tls.VerifyClientCertIfGiven:
		return "optional"
	}
	return "required"
}

// holder is the listener of this router that has a port already; empty if none
// has.
func (r *Router) holder(cfg *config.Listener) string {
	r.mu.Lock()
	defer r.mu.Unlock()
	has := func(l *listener) bool {
		_, port, _ := net.SplitHostPort(l.Addr().String())
		_, wanted, _ := net.SplitHostPort(cfg.Address())
		return port == wanted
	}
	for _, l := range r.listeners {
		if has(l) {
			return listenerName(&l.cfg)
		}
	}
	for _, h := range r.http {
		if has(&h.listener) {
			return listenerName(&h.cfg)
		}
	}
	return ""
}

// listenError says why a listener cannot listen. Holder is the one of this router
// that has the port, if any.
func listenError(cfg config.Listener, holder string, err error) error {
	var op *net.OpError
	var number syscall.Errno
	if errors.As(err, &op) {
		err = op.Err
	}
	if errors.As(err, &number) {
		err = number
	}
	why, hint := err.Error(), ""
	switch number {
	case syscall.EADDRINUSE:
		if hint = "; stop the process that uses the port"; holder != "" {
			why, hint = fmt.Sprintf("the listener %q of this router already uses the port", holder), ""
		}
	case syscall.EADDRNOTAVAIL:
		why = "this host does not have that address"
	case syscall.EACCES:
		hint = "; give the process CAP_NET_BIND_SERVICE, or use port 1024 or a higher one"
	}
	if cfg.Pos.Line == 0 || cfg.Pos.Embedded() { // nobody wrote it into a file
		if hint += ", or "; hint == ", or " {
			hint = "; "
		}
		if cfg.HTTP {
			hint += "use --http HOST:PORT, or --http none"
		} else {
			hint += "use --listen HOST:PORT"
		}
	}
	return fmt.Errorf("%v: cannot listen on %s: %s%s", cfg.Pos, cfg.Address(), why, hint)
}

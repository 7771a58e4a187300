package server

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"sync/atomic"
	"time"

	"sluice/router/broker/pool"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/store"
	"sluice/router/control/tlsprofile"
	"sluice/router/listen"
)

// A connector is a listen.Connector with its configuration.
type connector struct {
	listen.Connector
	cfg     *config.Connector
	profile *tlsprofile.Profile // of the innermost TLS layer; nil without TLS
	// ownID says that the connector appends its name to the router's container-id, because the peer accepts each
	// container-id only once and another connection already uses the router's.
	ownID      atomic.Bool
	behind     atomic.Int64 // how many of the latest attempts have ended with a behindError, so that the peer is there
	pool       pool.Pool
	remote     atomic.Value // string: the container-id of the latest peer
	crlFailure atomic.Value // string: why the CRL exchange keeps failing, from enroll.Route.Report
	// disagreement returns enroll.Member.Disagreement if the connector leads to a site, and "" otherwise.
	disagreement func() string
}

// connectorView is the connector as management shows it.
func connectorView(e *store.Entity[config.Connector]) any {
	c := e.Live.(*connector)
	s := c.Status()
	v := management.Connector{Connector: e.Value, Status: s.State, ReachedSelf: s.ReachedSelf, NoSuchHost: s.NoSuchHost}
	v.RemoteContainer, _ = c.remote.Load().(string)
	if s.State != "SUCCESS" {
		v.Failure = s.Text
	}
	for _, p := range s.Places {
		v.FailoverURLs = append(v.FailoverURLs, p.String())
	}
	at := s.Places[0].Address
	switch {
	case s.State == "UNNEEDED":
		v.Message = "The router does not use this connector: " + s.Doing
	case s.Text != "":
		v.Message = fmt.Sprintf("Connection to %s failed: %s", at, s.Text)
	case s.Doing != "":
		v.Message = fmt.Sprintf("Connecting to %s: %s", at, s.Doing)
	}
	switch s.State {
	case "":
		v.Status = "INITIALIZING"
	case "SUCCESS":
		v.Message = "Connection Opened: dir=out host=" + at
		failure, _ := c.crlFailure.Load().(string)
		v.CRLFailure = cmp.Or(failure, c.disagreement())
		if v.CRLFailure != "" {
			v.Message += "; the CRL exchange fails: " + v.CRLFailure
		}
	case "FAILED": // the connector will try again
		v.Status = "CONNECTING"
	}
	return v
}

// innerTLS is the configuration of the TLS layer that ends at the peer rather than at a proxy.
func (c *connector) innerTLS(at listen.Place) *tls.Config {
	if c.TunnelTLS != nil {
		return c.TunnelTLS(at)
	}
	return c.TLS(at)
}

// stopConnector ends a connector and its connections.
func (s *Server) stopConnector(e *store.Entity[config.Connector]) {
	e.Live.(*connector).End()
	s.Tasks.cancel(e)
}

func (s *Server) newConnector(tx *store.Tx, step store.Step[config.Connector]) (any, error) {
	cfg := &step.New.Value
	p := profile(tx, cfg.SSLProfile)
	c := &connector{cfg: cfg, profile: p}
	c.Name, c.Sockets, c.Network, c.Log = cfg.Name, s.Sockets, cfg.Network(), s.logs.Logger(logging.ConnMgr)
	c.pool.PerClient, c.pool.RefusesTokens = cfg.ConnectionPerClient, cfg.RefusesTokens()
	c.pool.Start = s.Tasks.Go
	c.Listeners = func() []net.Addr { return s.Addrs(false) }
	c.Place = listen.Place{Scheme: "amqp", Host: cfg.Host, Address: cfg.Address()}
	if c.Name == "" {
		c.Name = config.Unnamed("connector", cfg.Host, cfg.Port)
	}
	if p != nil {
		c.TLS = func(at listen.Place) *tls.Config { return p.Client(at.Host, cfg.VerifyHostname) }
	}
	c.Proxy = store.Resolve[*listen.HTTPProxy](tx, "proxyProfile", cfg.ProxyProfile)
	if cfg.WebSocket {
		c.WebSocket = cmp.Or(cfg.WebSocketPath, "/")
	}
	if inner := profile(tx, cfg.TunnelSSLProfile); inner != nil {
		c.profile = inner
		c.TunnelTLS = func(at listen.Place) *tls.Config {
			return inner.Client(cmp.Or(cfg.TunnelHostname, at.Host), cfg.VerifyHostname || cfg.TunnelHostname != "")
		}
	}
	c.FollowRedirects = cfg.FollowRedirects
	if c.FollowRedirects && c.profile != nil && c.profile.Enrolled() {
		return nil, errors.New("followRedirects needs an sslProfile that verifies host names, which one with meshDir does not")
	}
	c.disagreement = func() string {
		if m := s.member(c.profile); m != nil && cfg.Role.BetweenRouters() {
			return m.Disagreement()
		}
		return ""
	}
	c.Unneeded = func() string {
		reason, _ := obsolete(s.member(c.profile), cfg)
		return reason
	}
	if cfg.Role.BetweenRouters() {
		c.Changed = s.ConnectorChanged
		c.Brief = func(err error) bool { return isBehind(err) && c.behind.Load() < quickAttempts }
		restarts := expectRestarts()
		c.Expected = func(err error) bool {
			if isBehind(err) {
				c.behind.Add(1)
				return true
			}
			c.behind.Store(0)
			return restarts(err)
		}
	}
	c.Serve = func(ctx context.Context, at listen.Place, peer listen.Peer) (bool, error) {
		return s.serveDialled(ctx, c, at, peer)
	}
	tx.AfterCommit(func() {
		s.Tasks.start(step.New, func(ctx context.Context) {
			s.followSite(ctx, c)
			c.Run(ctx)
		})
	})
	return c, nil
}

// PromisingConnectors returns the connectors to other routers that are connected, or have not finished their first attempt.
func (s *Server) PromisingConnectors() (list []*listen.Connector) {
	for _, e := range s.Store.Connectors.All() {
		c := e.Live.(*connector)
		if status := c.Status(); c.cfg.Role.BetweenRouters() && status.State != "UNNEEDED" && status.Text == "" {
			list = append(list, &c.Connector)
		}
	}
	return list
}

// restartGrace is how long another router may take to listen, and its name to resolve. Kubernetes caches names for 30 s.
const restartGrace = 2 * time.Minute

// expectRestarts returns a listen.Connector.Expected for connectors to routers, which start in any order and are replaced
// one by one. A failed dial or name lookup is expected during restartGrace after the connector's start, or after the other
// router's clean shutdown.
func expectRestarts() func(error) bool {
	since := time.Now()
	return func(err error) bool {
		if isShutdown(err) {
			since = time.Now()
			return true
		}
		op, isOp := errors.AsType[*net.OpError](err)
		_, isLookup := errors.AsType[*net.DNSError](err)
		if absent := isLookup || (isOp && op.Op == "dial"); !absent {
			since = time.Time{}
		}
		return time.Since(since) < restartGrace
	}
}

func newProxy(tx *store.Tx, step store.Step[config.ProxyProfile]) (any, error) {
	cfg := &step.New.Value
	proxy := &listen.HTTPProxy{Address: cfg.Address(), Username: cfg.Username, Password: cfg.Password.Reveal()}
	if p := profile(tx, cfg.SSLProfile); p != nil {
		if p.Enrolled() {
			return nil, errors.New("a proxyProfile needs an sslProfile that verifies host names, which one with meshDir does not")
		}
		proxy.TLS = func() *tls.Config { return p.Client(cfg.Host, true) }
	}
	return proxy, nil
}

package router

import (
	"context"
	"crypto/tls"
	"fmt"
	"slices"
	"sync/atomic"

	"sluice/amqp"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/tlsprofile"
	"sluice/router/internal/pool"
	"sluice/router/listen"
)

// A connector is a listen.Connector with its configuration, and what ends it.
type connector struct {
	listen.Connector
	cfg     config.Connector
	profile *tlsprofile.Profile // nil without TLS
	stop    func()              // once it runs
	// ownID says that the peer takes a container-id once, and that another connection has
	// that of the router.
	ownID atomic.Bool
	// uniqueIDs says the same for the overflow connections of the pool.
	uniqueIDs atomic.Bool
	pool      pool.Pool
}

// Connectors are those that there are.
func (r *Router) Connectors() (list []management.Connector) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.connectors {
		list = append(list, c.view())
	}
	return list
}

// ConnectorWhere returns the first connector that matches.
func (r *Router) ConnectorWhere(match func(*config.Connector) bool) (management.Connector, bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.connectors {
		if match(&c.cfg) {
			return c.view(), true
		}
	}
	return management.Connector{}, false
}

// view is the connector as management shows it.
func (c *connector) view() management.Connector {
	s := c.Status()
	v := management.Connector{Connector: c.cfg, Status: s.State}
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
	case "FAILED": // and tried again
		v.Status = "CONNECTING"
	}
	return v
}

// CreateConnector begins to connect while the router runs.
func (r *Router) CreateConnector(cfg config.Connector) error {
	accepting, _ := r.running.contexts()
	c, err := r.addConnector(cfg)
	if err != nil {
		return err
	}
	return r.begin(accepting, c.Run, &c.stop)
}

// DeleteConnector ends the connector and its connection.
func (r *Router) DeleteConnector(cfg config.Connector) error {
	r.mu.Lock()
	i := slices.IndexFunc(r.connectors, func(c *connector) bool {
		return c.cfg.Name == cfg.Name && c.cfg.Host == cfg.Host && c.cfg.Port == cfg.Port
	})
	if i < 0 {
		r.mu.Unlock()
		return management.ErrNotFound
	}
	c := r.connectors[i]
	r.connectors = slices.Delete(r.connectors, i, i+1)
	stop := c.stop
	r.mu.Unlock()
	c.End()
	for _, conn := range r.state.All() {
		if conn.Connector == &c.Connector {
			conn.Driver.Close(amqp.Errorf(amqp.CondConnectionForced, "the connector was deleted by management"))
		}
	}
	if stop != nil {
		stop()
	}
	return nil
}

func (r *Router) addConnector(cfg config.Connector) (*connector, error) {
	p, err := r.profile(cfg.SSLProfile)
	if err != nil {
		return nil, err
	}
	c := &connector{cfg: cfg, profile: p}
	c.Name, c.Sockets, c.Network, c.Log = cfg.Name, r.sockets, cfg.Network(), r.logs.Logger(logging.ConnMgr)
	c.pool.PerClient, c.pool.Start = cfg.ConnectionPerClient, r.startPooled
	c.Listeners = r.Addrs
	c.Place = listen.Place{Scheme: "amqp", Host: cfg.Host, Address: cfg.Address()}
	if c.Name == "" {
		c.Name = config.Unnamed("connector", cfg.Host, cfg.Port)
	}
	if p != nil {
		c.TLS = func(at listen.Place) *tls.Config { return p.Client(at.Host, cfg.VerifyHostname) }
	}
	c.Serve = func(ctx context.Context, at listen.Place, peer listen.Peer) (bool, error) {
		return r.serveDialled(ctx, c, at, peer)
	}
	r.mu.Lock()
	r.connectors = append(r.connectors, c)
	r.mu.Unlock()
	return c, nil
}

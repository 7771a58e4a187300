package router

import (
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp"
	"sluice/links"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/control/mesh"
	"sluice/router/control/network"
	"sluice/router/exchange"
	"sluice/router/trunk"
)

// Marks of what an address may have under way to another router, in bytes
// without an outcome.
const (
	farHigh = 1 << 20
	farLow  = farHigh / 2
)

// joinMesh prepares an interior router for others.
func (r *Router) joinMesh() error {
	c := &r.cfg.Router
	r.exchange = exchange.New(c.ID, r.shared.Table)
	if c.Mode != config.Interior {
		r.shared.Table.Exchange = r.exchange // for its timers
		return nil
	}
	r.shared.Inside = r.exchange.Inside
	n, err := network.New(network.Config{
		Exchange: r.exchange,
		Routes:   r.shared.Routes,
		Engine: mesh.Config{
			ID: c.ID,
			// In milliseconds: two lives within a second differ.
			Instance:       r.started.UnixMilli(),
			HelloInterval:  c.HelloInterval,
			HelloMaxAge:    c.HelloMaxAge,
			RAInterval:     c.RAInterval,
			RAIntervalFlux: c.RAIntervalFlux,
			RemoteLSMaxAge: c.RemoteLSMaxAge,
		},
		Table:     r.shared.Table,
		Treatment: r.rules.Explicit,
		Marks:     links.Budgets{OutgoingHigh: farHigh, OutgoingLow: farLow},
		Close:     r.refuseNeighbour,
		Itself:    r.refuseItself,
		Log:       r.logs.Logger(logging.RouterHello),
		Ending:    func() bool { return !r.Ready() },
		Throttle:  func(kind string) zerolog.Sampler { return r.logs.Throttle(logging.RouterHello, kind) },
	})
	r.network = n
	r.shared.Meshed = true
	return err
}

// refuseNeighbour closes the connection of a trunk.
func (r *Router) refuseNeighbour(t *trunk.Trunk, err *amqp.Error) {
	if c := r.state.Find(t.ID); c != nil {
		c.Driver.Close(err)
	}
}

// refuseItself ends a connection that leads back to this router.
func (r *Router) refuseItself(t *trunk.Trunk) {
	if c := r.state.Find(t.ID); c != nil && c.Connector != nil {
		c.Connector.Itself()
		c.Driver.Close(nil)
	}
}

// joinPatience is how long a router with connectors to others is not ready
// because nobody has answered. The first router of a mesh finds nobody.
const joinPatience = 10 * time.Second

// joining says what the router waits for before it is part of the mesh.
func (r *Router) joining() string {
	if r.network == nil || time.Since(r.started) > joinPatience {
		return ""
	}
	n := r.network.Status()
	if n.Joined {
		return ""
	}
	for i := range r.cfg.Connectors {
		if r.cfg.Connectors[i].Role == config.RoleInterRouter {
			if len(n.Neighbors) > 0 {
				return "the router has not joined the mesh: it does not know the addresses at other routers yet"
			}
			return "the router has not joined the mesh: no other router has answered"
		}
	}
	return ""
}

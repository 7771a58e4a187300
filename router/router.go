package router

import (
	"cmp"
	"context"
	"fmt"
	"net"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/driver"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/admission"
	"sluice/router/containers"
	"sluice/router/control/auth"
	"sluice/router/control/autolinks"
	"sluice/router/control/config"
	"sluice/router/control/edge"
	"sluice/router/control/live"
	"sluice/router/control/logging"
	"sluice/router/control/management"
	"sluice/router/control/network"
	"sluice/router/control/policy"
	"sluice/router/control/topics"
	"sluice/router/control/tracing"
	"sluice/router/control/treatment"
	"sluice/router/control/web"
	"sluice/router/edges"
	"sluice/router/exchange"
	"sluice/router/internal/pool"
	"sluice/router/listen"
	"sluice/router/routes"
	"sluice/router/table"
	"sluice/router/uplink"
)

// Options are what a Router is made from.
type Options struct {
	Config  *config.Config
	Logs    *logging.Logs
	Version string
	Sockets listen.Sockets // nil for those of the operating system
	// Alerts returns what the guide says about an alert, or about all with an empty name. It returns "" if there is no such alert.
	// It may be nil.
	Alerts func(name string) string
	// Guide returns a chapter of the guide in Markdown, or "" if there is no such chapter. It may be nil.
	Guide func(name string) string
}

// A Router is a running message router.
type Router struct {
	cfg     *config.Config // that the router was made from
	version string
	logs    *logging.Logs
	sockets listen.Sockets
	alerts  func(name string) string
	guide   func(name string) string
	log     zerolog.Logger
	shared  *admission.Router
	started time.Time
	memory  memory
	logins  *auth.Queue // for passwords
	tokens  *auth.Queue // for signatures, which take a hundredth of the time

	mu            sync.Mutex // guards the fields below, which management and reload change
	reloaded      *config.Config
	profiles      map[string]*profile
	authServices  []*authService
	users         map[string]*auth.Users
	providers     map[string]*provider
	replaced      map[string]*provider // those before them, by name
	listeners     []*listener
	connectors    []*connector
	http          []*httpListener
	linkRoutes    []linkRoute
	lastLinkRoute uint64

	running running

	containers containers.Containers
	rules      *treatment.Rules
	policy     *policy.Keeper
	vhosts     *policy.Book
	autoLinks  *autolinks.Agent
	topics     *topics.Topics
	state      *live.State
	management *management.Agent
	managing   atomic.Pointer[driver.Driver] // the router's end of management's connection, while there is one
	network    *network.Network              // of an interior router
	exchange   *exchange.Exchange            // likewise
	uplinks    *uplink.Shared                // of an edge router
	agent      *edge.Agent                   // likewise
	edges      *edges.Edges                  // of an interior router
	services   *edge.Services                // likewise

	late    atomic.Int32 // clients that have connected while there was no memory
	metrics *web.Metrics
	leaving atomic.Bool // a shutdown has been announced
	ready   atomic.Bool

	traces *tracing.Exporter // nil without a collector
	tracer *links.Tracer     // likewise
}

// New makes a router and opens its listeners. Nothing is accepted before Run.
// What the configuration names and cannot be had, a port in use or a missing
// certificate, is an error, and nothing stays open then.
func New(o Options) (*Router, error) {
	r := &Router{
		cfg:      o.Config,
		reloaded: o.Config,
		version:  o.Version,
		logs:     o.Logs,
		sockets:  cmp.Or[listen.Sockets](o.Sockets, listen.System{}),
		alerts:   o.Alerts,
		guide:    o.Guide,
		log:      o.Logs.Logger(logging.Router),
		started:  time.Now(),
		logins:   auth.NewQueue(),
		profiles: make(map[string]*profile),
		users:    make(map[string]*auth.Users),

		tokens:    auth.NewQueue(),
		providers: make(map[string]*provider),
		replaced:  make(map[string]*provider),
	}
	r.memory.setLimit(o.Config.Router.MemoryLimit)
	if c := &o.Config.Router; c.TraceCollector != "" {
		r.traces = tracing.New(c.TraceCollector, c.ID, r.log)
		r.tracer = &links.Tracer{Every: c.TraceOneIn, Record: r.traces.Record}
	}
	r.rules = treatment.New(o.Config)
	var err error
	if r.vhosts, r.policy, err = policy.Begin(o.Config); err != nil {
		return nil, err
	}
	r.shared = &admission.Router{
		Identity:  address.Identity{ID: o.Config.Router.ID, Edge: o.Config.Router.Mode == config.EdgeMode},
		Treatment: r.rules.Of,
		Request:   management.Effect,
	}
	r.shared.Routes = &routes.Table{Pools: new(pool.Set), Self: r.shared.Identity, Log: o.Logs.Logger(logging.RouterCore), Resumable: o.Config.Router.AllowResumableLinkRoute}
	r.containers.Follow(r.shared.Routes)
	r.shared.RefusalLines = r.logs.Throttle(logging.Server, "attach refused")
	r.shared.ForbiddenLines = r.logs.Throttle(logging.Server, "message refused")
	r.shared.Table = table.New(r.shared.Treatment)
	r.shared.Routes.Past = &r.shared.Table.Past
	r.shared.Table.Stalled = r.warnStalled
	if err := r.joinMesh(); err != nil {
		return nil, err
	}
	r.joinEdge()
	r.joinBrokers()
	r.look()
	r.manage()
	r.metrics = web.NewMetrics(o.Config.Router.MetricsSeries, r.state.Snapshot)
	if err := r.prepare(); err != nil {
		r.closeListeners()
		return nil, err
	}
	return r, nil
}

func (r *Router) prepare() error {
	for i := range r.cfg.SSLProfiles {
		if _, err := r.addProfile(r.cfg.SSLProfiles[i]); err != nil {
			return err
		}
	}
	for _, s := range r.cfg.AuthServices {
		if err := r.CreateAuthService(s); err != nil {
			return err
		}
	}
	for i := range r.cfg.Providers {
		if _, err := r.addProvider(r.cfg.Providers[i]); err != nil {
			return err
		}
	}
	for i := range r.cfg.Listeners {
		l := r.cfg.Listeners[i]
		if err := r.loadUsers(&l); err != nil {
			return err
		}
		var err error
		if l.HTTP {
			_, err = r.listenHTTP(l)
		} else {
			_, err = r.listenAMQP(l)
		}
		if err != nil {
			return err
		}
	}
	for i := range r.cfg.LinkRoutes {
		r.CreateLinkRoute(r.cfg.LinkRoutes[i])
	}
	for i := range r.cfg.Connectors {
		if _, err := r.addConnector(r.cfg.Connectors[i]); err != nil {
			return fmt.Errorf("%v: %w", r.cfg.Connectors[i].Pos, err)
		}
	}
	return nil
}

// budgets are the budgets of links, from the limits of a listener or connector.
func (r *Router) budgets(l *config.Limits) links.Budgets {
	most := uint32(0)
	if !l.FixedWindows().LinkCapacity {
		most = config.MostLinkCapacity
	}
	return links.Budgets{
		Trace:          r.tracer,
		Capacity:       uint32(l.LinkCapacity),
		MostCapacity:   most,
		InitialCredit:  uint32(l.InitialCredit),
		LinkBytes:      l.LinkBytes,
		TuneBytes:      !l.FixedWindows().LinkBytes,
		UnboundBytes:   l.UnboundBytes,
		OutgoingHigh:   l.OutgoingHigh,
		OutgoingLow:    l.OutgoingLow,
		MaxMessageSize: l.MaxMessageSize,
	}
}

// Run serves until ctx is done, then closes every connection in good order. It
// returns nil after an orderly end.
func (r *Router) Run(ctx context.Context) error {
	serving, stop := context.WithCancel(context.WithoutCancel(ctx))
	defer stop()
	accepting, stopAccepting := context.WithCancel(serving)
	defer stopAccepting()
	var wg sync.WaitGroup
	r.mu.Lock()
	r.running.begin(&wg, accepting, serving)
	for _, l := range r.listeners {
		l.stop, _ = r.running.start(accepting, l.Run)
	}
	for _, c := range r.connectors {
		c.stop, _ = r.running.start(accepting, c.Run)
	}
	for _, h := range r.http {
		h.stop, _ = r.running.start(serving, h.run)
	}
	for _, p := range r.profiles {
		p.stop, _ = r.running.start(serving, func(ctx context.Context) { p.Watch(ctx) })
	}
	for _, p := range r.providers {
		p.stop, _ = r.running.start(serving, p.Run)
	}
	listeners := len(r.listeners) + len(r.http)
	r.mu.Unlock()
	wg.Go(func() { r.sweep(serving) })
	if r.network != nil {
		wg.Go(func() { r.network.Run(serving) })
	}
	wg.Go(func() { r.exchange.Run(serving) })
	if r.agent != nil {
		wg.Go(func() { r.agent.Run(serving) })
	}
	if r.services != nil {
		wg.Go(func() { r.services.Run(serving) })
	}
	if r.traces != nil {
		wg.Go(func() { r.traces.Run(serving) })
	}
	wg.Go(func() { r.autoLinks.Run(serving) })
	wg.Go(func() { r.management.Run(serving) })
	r.ready.Store(true)
	logging.Notice(&r.log).Str("id", r.cfg.Router.ID).Str("mode", string(r.cfg.Router.Mode)).
		Str("version", r.version).Int("listeners", listeners).Msg("router ready")
	<-ctx.Done()
	r.announce()
	r.ready.Store(false)
	r.shutdown(stopAccepting)
	stop()
	r.running.end()
	wg.Wait()
	r.topics.Close()
	logging.Notice(&r.log).Msg("Shut Down")
	return nil
}

func (r *Router) closeListeners() {
	for _, l := range r.listeners {
		l.Close()
	}
	for _, h := range r.http {
		h.close()
	}
}

func (r *Router) listening() []*listener {
	r.mu.Lock()
	defer r.mu.Unlock()
	return slices.Clone(r.listeners)
}

// Addrs returns the addresses on which AMQP is listened for.
func (r *Router) Addrs() []net.Addr {
	var addrs []net.Addr
	for _, l := range r.listening() {
		addrs = append(addrs, l.Addr())
	}
	return addrs
}

// Ready tells whether the router serves.
func (r *Router) Ready() bool { return r.ready.Load() }

// Inside is the state of the running router: its connections, with their links, its
// addresses, and the network. It is for tests.
func (r *Router) Inside() *live.State { return r.state }

package guarantees

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/tests/harness/bubble"
)

// This file draws what stays the same throughout a run of TestLasting: the routers, their configuration and the subscriptions.

var lastingTopologies = []string{"A", "B-A", "U-A", "U-A V-A", "U-A B-A", "U-A B-A V-B", "B-A C-B", "B-A C-B C-A U-A V-C", standbyTopology}

const (
	// The vhosts that an edge router may log in to. Each is also the port of its listener.
	acmeLogin    = "acme" // a tenant
	privateLogin = "shop" // has allowSharedSubscriptions: false

	acme = acmeLogin + "/"

	// declaresUpstream is the edge router that, in the tenant, declares the upstream subscriptions of the declared ones.
	declaresUpstream = "V"

	// lastingKeep is keepSubscriptionSeconds. It exceeds every absence that an episode does not prolong on purpose.
	lastingKeep = 90 * time.Second
	// declaredRetry is the retrySeconds of declared subscriptions.
	declaredRetry = 3 * time.Second
	// fullCount is the high watermark of all subscriptions, which only a flood reaches.
	fullCount = 400

	failedEvents = "failed" // a dead-letter address
	largeEvent   = 150 << 10
	slowLine     = 1_000_000 // bits per second
)

// The topics of each tenant. The last one is implicit.
var lastingTopics = []string{"events/a", "events/b", bulletin}

// A serviceKind is a way to subscribe.
type serviceKind string

const (
	liveService          serviceKind = "live"
	sharedService        serviceKind = "shared"   // $share/NAME/TOPIC
	volatileService      serviceKind = "volatile" // a JMS shared consumer that is not durable
	durableService       serviceKind = "durable"  // a JMS durable consumer that is not shared
	sharedDurableService serviceKind = "shared-durable"
	declaredService      serviceKind = "declared"
)

var serviceKinds = []serviceKind{
	liveService, sharedService, sharedService, volatileService, durableService, sharedDurableService, declaredService, declaredService,
}

// A service is a subscription and its workers.
type service struct {
	name    string
	kind    serviceKind
	tenant  string // acme, or empty
	pattern string // as its workers write it
	colour  string // that its selector asks for; empty without one
	homes   []string
	size    int // the number of workers

	singleActive, acceptsQueued, deadLetters bool // the settings of a declaration

	workers []*worker        // the latest ones, which may have ended
	ever    map[*worker]bool // all that it has had
	failing map[*message]int // how many more times its workers fail an event
	// unevaluated says that a router has dropped events before it knew the selector, and counts them as possible losses.
	unevaluated bool
	counted     map[lossAt]uint64 // its losses according to the routers
	// countedUpstream has the losses of its upstream subscription.
	countedUpstream map[lossAt]uint64

	serviceEpisode
}

func (s *service) String() string {
	text := fmt.Sprintf("%s (%s, %q in %q", s.name, s.kind, s.pattern, s.tenant)
	for _, setting := range []struct {
		name string
		on   bool
	}{{s.colour, s.colour != ""}, {"singleActive", s.singleActive}, {"queued", s.acceptsQueued}, {"dead letters", s.deadLetters}} {
		if setting.on {
			text += ", " + setting.name
		}
	}
	return text + ")"
}

func (s *service) isDurable() bool { return s.kind == durableService || s.kind == sharedDurableService }

// isMerelyShared reports whether the subscription has a name, but may be one for which no publisher waits.
func (s *service) isMerelyShared() bool {
	return s.kind == sharedService || s.kind == volatileService || s.mayBeClosed
}

// acceptsEarly reports whether acceptWhen: queued applies to an event.
func (s *service) acceptsEarly(msg *message) bool {
	return s.acceptsQueued && !msg.durable && msg.size < largeEvent
}

func (s *service) selector() string { return shortSelectors[s.colour] }

func (s *service) matches(msg *message) bool {
	return s.matchesTopic(msg) && (s.colour == "" || s.colour == msg.colour)
}

func (s *service) matchesTopic(msg *message) bool {
	prefix, wildcard := strings.CutSuffix(s.tenant+s.pattern, "#")
	return msg.target == prefix || wildcard && strings.HasPrefix(msg.target, prefix)
}

// draw decides everything but the episodes.
func (l *lastingRun) draw() {
	l.topology, l.rtt = pick(l.rng, lastingTopologies), pick(l.rng, []time.Duration{0, 4, 60})*time.Millisecond
	l.ids = slices.Compact(slices.Sorted(slices.Values(strings.FieldsFunc(l.topology, func(r rune) bool { return r == ' ' || r == '-' }))))
	l.tenants = l.oneIn(3)
	l.logins = map[string]string{}
	for _, id := range l.ids {
		switch {
		case !isEdge(id):
		case l.tenants && !l.oneIn(4):
			l.logins[id] = acmeLogin
		case l.oneIn(4):
			l.logins[id] = privateLogin
		}
	}
	l.largeEvents = l.oneIn(3)
	l.streams = l.largeEvents && l.oneIn(2)
	switch n := l.rng.IntN(24); {
	case n == 0:
		l.crowd = pick(l.rng, []serviceKind{sharedService, sharedDurableService, declaredService})
	case n < 6 && !l.largeEvents:
		l.bandwidth = slowLine
	}
	l.topics = pick(l.rng, [][]string{lastingTopics[:1], lastingTopics[:2], lastingTopics[2:], lastingTopics})
	l.logf("topology %q, logins %v, rtt %v, large events %v, streams %v", l.topology, l.logins, l.rtt, l.largeEvents, l.streams)
	l.logf("crowd %q, bandwidth %d", l.crowd, l.bandwidth)
	for i := range 1 + l.rng.IntN(4) {
		l.services = append(l.services, l.drawService(fmt.Sprint("s", i)))
		l.logf("%v", l.services[i])
	}
}

func (l *lastingRun) oneIn(n int) bool { return l.rng.IntN(n) == 0 }

func (l *lastingRun) drawService(name string) *service {
	s := &service{
		name: name, kind: pick(l.rng, serviceKinds), pattern: pick(l.rng, l.topics), colour: pick(l.rng, []string{"", "", "red", "blue"}),
		size: 1, ever: map[*worker]bool{}, failing: map[*message]int{}, counted: map[lossAt]uint64{},
		countedUpstream: map[lossAt]uint64{},
	}
	if s.pattern != bulletin && l.oneIn(2) {
		s.pattern = "events/#"
	}
	switch {
	case !l.tenants || l.oneIn(5):
	case l.oneIn(3):
		s.pattern = acme + s.pattern
	default:
		s.tenant = acme
	}
	if s.kind == sharedService || s.kind == sharedDurableService || s.kind == declaredService {
		s.size += l.rng.IntN(2)
	}
	if s.kind == declaredService {
		s.singleActive, s.acceptsQueued, s.deadLetters = l.oneIn(3), l.oneIn(3), l.oneIn(2)
	}
	mayBePrivate := s.kind == liveService || s.kind == durableService
	s.homes = slices.DeleteFunc(l.routersOf(s.tenant), func(id string) bool { return l.logins[id] == privateLogin && !mayBePrivate })
	if home := pick(l.rng, s.homes); s.kind == durableService { // at a private edge router, the login is part of its identity
		s.homes = slices.DeleteFunc(s.homes, func(id string) bool {
			return id != home && (l.logins[id] == privateLogin || l.logins[home] == privateLogin)
		})
	}
	return s
}

// routersOf returns the IDs of the routers that take clients of a tenant, or clients without one.
func (l *lastingRun) routersOf(tenant string) []string {
	return slices.DeleteFunc(slices.Clone(l.ids), func(id string) bool {
		return l.logins[id] == acmeLogin && tenant == "" || l.logins[id] == privateLogin && tenant != ""
	})
}

func (l *lastingRun) options(id string) bubble.Options {
	o := bubble.Options{Limits: defaultLimits, LogLevels: logging.AtLeast(logging.Warning)}
	o.Limits.IdleTimeout = config.RouterIdleTimeout
	add := func(set func(*config.Address)) {
		a := config.DefaultAddress()
		a.WaitingHighCount, a.WaitingLowCount = fullCount, fullCount/2
		if l.streams {
			a.WholeBytes = largeEvent / 2
		}
		set(&a)
		o.Addresses = append(o.Addresses, a)
	}
	inTenant := l.logins[id] == acmeLogin
	for _, tenant := range []string{"", acme} {
		add(func(a *config.Address) {
			a.Prefix, a.Distribution, a.DistributionOmitted = tenant+events, config.Topic, false
		})
		add(func(a *config.Address) { a.Prefix = tenant + bulletin })
		add(func(a *config.Address) { a.Prefix, a.WorkQueue = tenant+failedEvents, true })
	}
	for _, s := range l.services {
		if pattern, outside := strings.CutPrefix(s.pattern, acme); outside && inTenant && id == declaresUpstream && s.kind == declaredService {
			pattern = "$share/$upstream/" + pattern
			if !slices.ContainsFunc(o.Addresses, func(a config.Address) bool { return a.Pattern == pattern }) {
				add(func(a *config.Address) { a.Pattern, a.WorkQueue = pattern, true })
			}
		}
		if s.kind != declaredService || !slices.Contains(l.routersOf(s.tenant), id) {
			continue
		}
		add(func(a *config.Address) {
			a.Pattern = s.tenant + "$share/" + s.name + "/" + s.pattern
			if inTenant {
				a.Pattern = strings.TrimPrefix(a.Pattern, acme)
			}
			a.Selector, a.WorkQueue, a.SingleActive, a.Retry = s.selector(), true, s.singleActive, declaredRetry
			if s.acceptsQueued {
				a.AcceptWhen = "queued"
			}
			if s.deadLetters {
				a.DeadLetterAddress = failedEvents
			}
		})
	}
	l.configureCrowd(&o, id)
	if !inTenant && (l.tenants || len(l.logins) > 0) {
		tenant, private := allowTargets(acmeLogin, "*"), allowTargets(privateLogin, "*")
		tenant.Groups[0].Sources = []string{"*", "_edge/U", "_edge/V"}
		private.Tenant, private.Groups[0].AllowSharedSubscriptions = false, false
		o.Vhosts = []config.Vhost{allowTargets("$default", "*"), tenant, private}
	}
	o.Configure = func(c *config.Config) {
		for i := range c.Addresses {
			c.Addresses[i].KeepSubscription = l.keep
		}
		if c.Policy.Enabled {
			addLoginListeners(c)
		}
	}
	if !strings.Contains(l.topology, "B") {
		asHub(&o)
	}
	return o
}

// addLoginListeners gives an interior router a listener for each login of edge routers.
func addLoginListeners(c *config.Config) {
	i := slices.IndexFunc(c.Listeners, func(l config.Listener) bool { return l.Role == config.RoleEdge })
	if i < 0 {
		return
	}
	for _, login := range []string{acmeLogin, privateLogin} {
		listener := c.Listeners[i]
		listener.Port, listener.PolicyVhost = login, login
		c.Listeners = append(c.Listeners, listener)
	}
}

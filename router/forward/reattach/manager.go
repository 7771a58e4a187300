package reattach

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/rs/zerolog"

	"sluice/amqp/transport"
	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
	"sluice/router/forward/table"
)

const (
	// pauseTimeout is how long an address stays paused after the command's last request.
	pauseTimeout = 15 * time.Second
	// attachTimeout is how long an attach waits at most. The transport's own timeout is not retryable, and comes later.
	attachTimeout = 25 * time.Second
	// idleTime is how long an address must be without messages before it is switched without a command.
	idleTime = 2 * time.Second
	// pollInterval is how often pending changes are checked.
	pollInterval = time.Second
)

var (
	errShutdown  = errors.New("the router is shutting down")
	errNotPaused = errors.New("the senders of the address are not stopped; repeat the command")
)

// Rules are the address sections in force.
type Rules interface {
	// Version changes whenever the rules do.
	Version() uint64
	// Explicit returns the treatment of an address, and whether a section matches it.
	Explicit(address.Address) (forward.Treatment, bool)
}

// A Router has the operations that a Manager needs from the rest of its router.
type Router interface {
	// ExchangesFeeding returns the addresses of the exchanges whose messages can reach any of the names.
	ExchangesFeeding(names []string) []string
	// AwaitBatches returns when all connections have forwarded the messages that they were handling.
	AwaitBatches()
}

// A Manager applies the rules to a router's addresses. It is safe for concurrent use.
type Manager struct {
	table    *table.Table
	rules    Rules
	router   Router
	log      zerolog.Logger
	requests chan func()
	done     chan struct{}

	// Owned by Run.
	version uint64
	paused  map[string]*pause   // by name
	traffic map[string]activity // of pending changes, by name

	swaps    []*swap
	swapping map[string]int // number of swaps that have paused each name
}

// A change is the pending change of the addresses with one name.
type change struct {
	stale    []*forward.Address
	disputed bool // other routers still announce the old distribution
}

// activity is how many messages an address has received, and since when that number has been unchanged.
type activity struct {
	messages uint64
	since    time.Time
}

// New returns a Manager that does not run yet.
func New(t *table.Table, rules Rules, r Router, log zerolog.Logger) *Manager {
	return &Manager{
		table: t, rules: rules, router: r, log: log, requests: make(chan func()), done: make(chan struct{}),
		paused: make(map[string]*pause), swapping: make(map[string]int),
	}
}

// Run serves until ctx is done.
func (m *Manager) Run(ctx context.Context) {
	defer close(m.done)
	var poll, swaps <-chan time.Time
	for {
		if swaps == nil && len(m.swaps) > 0 {
			swaps = time.After(swapInterval)
		}
		select {
		case <-ctx.Done():
			m.resumeAll()
			return
		case now := <-swaps:
			swaps = nil
			m.finishSwaps(now)
			continue
		case request := <-m.requests:
			m.applyRules()
			request()
			if poll == nil {
				poll = time.After(pollInterval)
			}
			continue
		case <-m.table.Changes().Notified():
		case <-poll:
		}
		began := time.Now()
		m.applyRules()
		poll = nil
		if m.check() {
			poll = time.After(pollInterval)
		}
		time.Sleep(time.Since(began)) // a flood of changes gets half a core at most
	}
}

// do runs f in the goroutine of Run.
func (m *Manager) do(f func() error) error {
	result := make(chan error, 1)
	select {
	case m.requests <- func() { result <- f() }:
		return <-result
	case <-m.done:
		return errShutdown
	}
}

func (m *Manager) applyRules() {
	if v := m.rules.Version(); v != m.version {
		m.version = v
		m.table.Changes().Apply(m.rules.Explicit)
	}
}

// pending returns the changes by name.
func (m *Manager) pending() map[string]change {
	all := make(map[string]change)
	m.table.Changes().Stale(func(a *forward.Address, name, _ string, disputed bool) {
		c := all[name]
		all[name] = change{append(c.stale, a), c.disputed || disputed}
	})
	return all
}

// addresses returns all phases of a name, and its stale subscriptions.
func (m *Manager) addresses(name string, c change) []*forward.Address {
	list := m.table.Changes().Phases(name)
	phases := len(list)
	for _, a := range c.stale {
		if !slices.Contains(list[:phases], a) {
			list = append(list, a)
		}
	}
	return list
}

// check does the work that needs no command: it times out pauses and waiting attaches, and swaps idle addresses. It
// reports whether anything is left to poll.
func (m *Manager) check() bool {
	now := time.Now()
	for name, p := range m.paused {
		if now.Sub(p.renewed) >= pauseTimeout {
			m.log.Warn().Str("address", name).Msg("a reattach command did not finish, so the router lets the senders of the address continue")
			m.resume(name)
		} else if now.Sub(p.attachesSince) >= attachTimeout {
			p.attachesSince = now
			m.table.Changes().TurnAway(name)
		}
	}
	var idle []*swap
	traffic := make(map[string]activity)
	for name, c := range m.pending() {
		list := m.addresses(name, c)
		seen := observe(list, m.traffic[name], now)
		traffic[name] = seen
		if m.swapping[name] > 0 || !seen.idle(now) || (c.disputed && onlyForwarded(list)) {
			continue
		}
		w := &swap{names: append([]string{name}, m.router.ExchangesFeeding([]string{name})...), old: list}
		if !slices.ContainsFunc(w.names, func(name string) bool { return m.paused[name] != nil }) && !m.noticed(w) {
			idle = append(idle, w)
		}
	}
	m.traffic = traffic
	m.startSwaps(idle, now)
	replaced := m.table.Changes().Replaced()
	m.detach(replaced) // an auto-link joins its address only when the broker has answered
	return len(traffic)+len(m.paused)+len(replaced) > 0
}

func observe(list []*forward.Address, last activity, now time.Time) activity {
	seen := activity{since: now}
	for _, a := range list {
		seen.messages += a.Stats.Ingress.Load()
	}
	if seen.messages == last.messages {
		return last
	}
	return seen
}

func (a activity) idle(now time.Time) bool { return a.messages == 0 || now.Sub(a.since) >= idleTime }

// inUse reports whether replacing an address would affect a client or a message. An edge link stands for the
// clients behind it.
func inUse(a *forward.Address) bool {
	in, out := a.Control().Links()
	if backlog(a) > 0 || slices.ContainsFunc(in, attachedByPeer) || slices.ContainsFunc(out, attachedByPeer) {
		return true
	}
	// Messages in flight to an edge router are lost with the link, unless the interior router has kept them.
	return slices.ContainsFunc(in, func(l *links.Receiver) bool {
		return l.Peer().Router && (a.Distribution == forward.Multicast || !l.Peer().Sluice)
	})
}

// onlyForwarded reports whether addresses have no user at this router. They wait for the routers that have the
// receivers.
func onlyForwarded(list []*forward.Address) bool {
	return !slices.ContainsFunc(list, func(a *forward.Address) bool {
		in, out := a.Control().Links()
		return len(in)+len(out) > 0 || a.Spreads()
	})
}

// backlog is the number of messages that wait at an address, or for an outcome.
func backlog(a *forward.Address) int64 {
	m := a.Measure()
	return int64(m.Waiting) + m.Outstanding
}

// detach ends the links of addresses, except the incoming auto-links that wait for Resume.
func (m *Manager) detach(list []*forward.Address) {
	for _, a := range list {
		name, _ := address.ParseKey(a.Key)
		in, out := a.Control().Links()
		for _, l := range in {
			if p := m.paused[name.Text]; p == nil || !p.keeps(l) {
				detach(l)
			}
		}
		for _, l := range out {
			detach(l)
		}
		a.Control().EndVacancy() // its receivers return to its successor
	}
}

// Pending returns the names of the addresses with a pending change, sorted.
func (m *Manager) Pending() (names []string, err error) {
	err = m.do(func() error {
		names = slices.Sorted(maps.Keys(m.pending()))
		return nil
	})
	return names, err
}

// Stop pauses addresses, and returns for each how many messages and senders have yet to finish. The result began is
// false if all of them were paused already, as when a command polls.
func (m *Manager) Stop(names []string) (left []int64, began bool, err error) {
	err = m.do(func() error {
		pending := m.pending()
		now := time.Now()
		for _, name := range names {
			if m.swapping[name] > 0 {
				left = append(left, 1)
				continue
			}
			if m.paused[name] == nil {
				m.paused[name] = &pause{attachesSince: now, senders: make(map[*links.Receiver]*sender)}
				m.table.Changes().Pause(name)
				began = true
			}
			left = append(left, m.paused[name].advance(m.addresses(name, pending[name]), now))
		}
		return nil
	})
	return left, began, err
}

// Switch replaces paused addresses, and detaches their links. It also replaces those that agree with this
// router's rules, since their links and distribution may follow the old rules of other routers.
func (m *Manager) Switch(names []string) error {
	return m.do(func() error {
		var list []*forward.Address
		pending := m.pending()
		for _, name := range names {
			p := m.paused[name]
			if p == nil {
				return errNotPaused
			}
			p.renewed = time.Now()
			list = append(list, m.addresses(name, pending[name])...)
		}
		m.log.Info().Int("addresses", len(names)).Msg("a management request detaches the links of addresses, to apply their new settings")
		for _, name := range names {
			m.table.Changes().PauseRouters(name)
		}
		m.table.Changes().Replace(list)
		m.detach(list)
		return nil
	})
}

// Resume ends the pause of addresses.
func (m *Manager) Resume(names []string) error {
	return m.do(func() error {
		for _, name := range names {
			m.resume(name)
		}
		return nil
	})
}

func (m *Manager) resume(name string) {
	p := m.paused[name]
	if p == nil {
		return
	}
	awaited := m.awaitedReceivers()
	for l, s := range p.senders { // a stopped link never gets credit again
		switch {
		case awaited[l.Conn()] && attachedByPeer(l): // an abandoned change must not cost those messages
			locked(l, func() { l.Endpoint().Detach(true, Err) })
		case awaited[l.Conn()] && s.state == detaching:
		case s.state == detaching && ofApplication(l):
			hangUp(l)
		default:
			detach(l)
		}
	}
	delete(m.paused, name)
	m.table.Changes().Resume(name)
}

// awaitedReceivers returns the connections that receive from any address at which messages wait.
func (m *Manager) awaitedReceivers() map[*transport.Conn]bool {
	conns := make(map[*transport.Conn]bool)
	m.table.Active(func(a *forward.Address) {
		if a.Measure().Waiting == 0 {
			return
		}
		_, out := a.Control().Links()
		for _, l := range out {
			conns[l.Conn()] = true
		}
	})
	return conns
}

// resumeAll ends all pauses and swaps when the router shuts down, so that no message keeps waiting.
func (m *Manager) resumeAll() {
	for name := range m.paused {
		m.resume(name)
	}
	for _, w := range m.swaps {
		m.finish(w)
	}
}

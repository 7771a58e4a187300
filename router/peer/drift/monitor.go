package drift

import (
	"cmp"
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/amqp/transport"
	"sluice/router/base/lock"
)

const (
	debounce       = 250 * time.Millisecond // batches changes, and bounds the rate of comparisons
	compareTimeout = 2 * time.Second        // for the rules of one neighbour
)

// A Monitor compares a router's rules with those of its neighbours.
type Monitor struct {
	wake chan struct{}
	// Sections, if set before Run, returns the sections other than addresses, or false if they have not changed since its
	// last call. Run calls it after SectionsChanged.
	Sections func() ([]Section, bool)
	// OptionNames, if set before Run, lists the attributes of Rule.Options that are compared.
	OptionNames []string

	mu       lock.Mutex[Monitor] // guards the fields below
	rules    map[string]Rule
	sections []Section
	outdated bool              // sections may be out of date
	encoded  [formats]snapshot // of rules and sections; zero if outdated
	peers    map[*Peer]bool
}

// New returns a Monitor without rules.
func New() *Monitor {
	return &Monitor{wake: make(chan struct{}, 1), rules: map[string]Rule{}, peers: map[*Peer]bool{}}
}

// Update changes the router's own rules, whose keys are patterns.
func (m *Monitor) Update(change func(map[string]Rule)) {
	m.change(func() {
		change(m.rules)
		clear(m.encoded[:])
	})
}

// SectionsChanged says that the result of Sections may have changed.
func (m *Monitor) SectionsChanged() { m.change(func() { m.outdated = true }) }

func (m *Monitor) refreshSections() {
	m.mu.Lock()
	outdated := m.outdated
	m.outdated = false
	m.mu.Unlock()
	if !outdated || m.Sections == nil {
		return
	}
	if sections, changed := m.Sections(); changed {
		m.mu.Lock()
		defer m.mu.Unlock()
		m.sections = sections
		clear(m.encoded[:])
	}
}

// change calls f under the lock, and schedules a comparison.
func (m *Monitor) change(f func()) {
	m.mu.Lock()
	defer m.mu.Unlock()
	f()
	select {
	case m.wake <- struct{}{}:
	default:
	}
}

func (m *Monitor) local(f format) snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.encoded[f].text == "" {
		m.encoded[f] = f.encode(m.rules, m.sections)
	}
	return m.encoded[f]
}

// Differences returns each difference with the sorted IDs of the neighbours that have it.
func (m *Monitor) Differences() map[Difference][]string {
	all := map[Difference][]string{}
	m.mu.Lock()
	for p := range m.peers {
		for d, found := range p.differences {
			if time.Since(found) >= p.Grace {
				all[d] = append(all[d], p.id)
			}
		}
	}
	m.mu.Unlock()
	for d, ids := range all {
		slices.Sort(ids)
		all[d] = slices.Compact(ids)
	}
	return all
}

// Run sends and compares rules until ctx is done.
func (m *Monitor) Run(ctx context.Context) {
	m.refreshSections()
	wake := m.wake
	due := (<-chan time.Time)(nil)
	for {
		select {
		case <-ctx.Done():
			return
		case <-wake:
			wake, due = nil, time.After(debounce)
		case <-due:
			wake = m.wake
			m.reconcile(ctx)
		}
	}
}

func (m *Monitor) reconcile(ctx context.Context) {
	m.mu.Lock()
	peers := slices.Collect(maps.Keys(m.peers))
	m.mu.Unlock()
	if len(peers) == 0 {
		return
	}
	m.refreshSections()
	comparers := map[format]*comparer{}
	for _, p := range peers {
		if comparers[p.format] == nil {
			comparers[p.format] = newComparer(m.local(p.format), m.OptionNames)
		}
		local := comparers[p.format].local
		m.mu.Lock()
		remote := p.remote
		sent := p.sent
		settled := p.settled
		p.settled = false
		m.mu.Unlock()
		if settled {
			p.do(p.endTransfer)
		}
		if sent.digest != local.digest || (sent.text == "" && remote.digest != local.digest) {
			p.do(func(c *transport.Conn) { p.send(c, local) })
		}
		pair := [2]uint64{local.digest, remote.digest}
		if remote.text == "" || p.compared == pair {
			continue
		}
		found := map[Difference]time.Time{}
		for _, d := range comparers[p.format].compare(ctx, remote, p.relation) {
			found[d] = cmp.Or(p.differences[d], time.Now())
		}
		m.mu.Lock()
		p.compared = pair
		p.differences = found
		m.mu.Unlock()
	}
}

// A comparer compares neighbours with one snapshot of this router.
type comparer struct {
	local    snapshot
	rules    func() *ruleSet
	sections func() sectionSet
	results  map[comparison][]Difference // many edge routers have the same settings
}

type comparison struct {
	remote   snapshot
	relation relation
}

func newComparer(local snapshot, optionNames []string) *comparer {
	return &comparer{
		local: local, results: map[comparison][]Difference{},
		rules: sync.OnceValue(func() *ruleSet {
			set := local.decode(nil)
			if set != nil {
				set.optionNames = optionNames
			}
			return set
		}),
		sections: sync.OnceValue(func() sectionSet { return decodeSections(local.sections(), nil) }),
	}
}

func (c *comparer) compare(ctx context.Context, remote snapshot, r relation) []Difference {
	list, known := c.results[comparison{remote, r}]
	if known || remote == c.local {
		return list
	}
	ctx, cancel := context.WithTimeout(ctx, compareTimeout)
	defer cancel()
	list = append(compare(ctx, c.rules(), remote, r), compareSections(c.sections().within(remote.tenant), remote.sections(), r)...)
	for i := range list {
		list[i].Tenant = remote.tenant
	}
	c.results[comparison{remote, r}] = list
	return list
}

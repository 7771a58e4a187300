package drift

import (
	"context"
	"maps"
	"slices"
	"sync"
	"time"

	"sluice/amqp/transport"
	"sluice/router/internal/lock"
)

const (
	debounce       = 250 * time.Millisecond // batches changes, and bounds the rate of comparisons
	compareTimeout = 2 * time.Second        // for the rules of one neighbour
)

// A Monitor compares a router's rules with those of its neighbours.
type Monitor struct {
	wake chan struct{}

	mu      lock.Mutex[Monitor] // guards the fields below
	rules   map[string]Rule
	encoded snapshot // of rules; zero if outdated
	peers   map[*Peer]bool
}

// New returns a Monitor without rules.
func New() *Monitor {
	return &Monitor{wake: make(chan struct{}, 1), rules: map[string]Rule{}, peers: map[*Peer]bool{}}
}

// Update changes the router's own rules, whose keys are patterns.
func (m *Monitor) Update(change func(map[string]Rule)) {
	m.change(func() {
		change(m.rules)
		m.encoded = snapshot{}
	})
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

func (m *Monitor) local() snapshot {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.encoded.text == "" {
		m.encoded = encode(m.rules)
	}
	return m.encoded
}

// Differences returns each difference with the sorted IDs of the neighbours that have it.
func (m *Monitor) Differences() map[Difference][]string {
	all := map[Difference][]string{}
	m.mu.Lock()
	for p := range m.peers {
		for _, d := range p.differences {
			all[d] = append(all[d], p.id)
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
	wake, due := m.wake, (<-chan time.Time)(nil)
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
	local := m.local()
	decoded := sync.OnceValue(func() *ruleSet { return local.decode(nil) })
	results := map[snapshot][]Difference{local: nil} // many edge routers have the same rules
	for _, p := range peers {
		m.mu.Lock()
		remote, sent, settled := p.remote, p.sent, p.settled
		p.settled = false
		m.mu.Unlock()
		if settled {
			p.do(p.endTransfer)
		}
		if sent.digest != local.digest || sent.text == "" && remote.digest != local.digest {
			p.do(func(c *transport.Conn) { p.send(c, local) })
		}
		pair := [2]uint64{local.digest, remote.digest}
		if remote.text == "" || p.compared == pair {
			continue
		}
		if _, known := results[remote]; !known {
			ctx, cancel := context.WithTimeout(ctx, compareTimeout)
			results[remote] = compare(ctx, decoded(), remote)
			cancel()
		}
		m.mu.Lock()
		p.compared, p.differences = pair, results[remote]
		m.mu.Unlock()
	}
}

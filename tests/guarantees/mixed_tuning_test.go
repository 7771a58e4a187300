package guarantees

import (
	"slices"
	"time"

	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/control/logging"
	"sluice/router/spool/spooltest"
	"sluice/tests/harness/bubble"
)

// A load is an amount of messages.
type load struct {
	count int
	bytes int64
}

// The high marks of a run. Each low mark is half of it.
var (
	defaultMark = load{config.DefaultAddress().WaitingHighCount, config.DefaultAddress().WaitingHighBytes}
	tightMark   = load{400, 1 << 20}
	tinyMark    = load{40, 64 << 10}
)

const mixedUnsettledTimeout = 3 * time.Second

// settings are the limits and timeouts of all addresses at all routers.
type settings struct {
	high                                     load
	patience, unsettledTimeout, stallTimeout time.Duration
}

// A tuning is the settings of a mixed run, and what they have been.
type tuning struct {
	settings settings
	configs  map[string]*config.Config // with which each router started

	hadUnsettledTimeout bool
}

func (m *mixed) startTuning() {
	m.configs = map[string]*config.Config{}
	m.settings = settings{high: defaultMark, stallTimeout: config.DefaultAddress().StallTimeout}
	if m.tight {
		m.settings.high = tightMark
	}
	if m.patience {
		m.settings.patience = pick(m.rng, []time.Duration{1, 2}) * time.Second
	}
}

// tunedOptions gives a router the settings of the time at which it starts or restarts.
func (m *mixed) tunedOptions(id string) bubble.Options {
	o := m.options(id)
	if m.stored {
		o.Disk = spooltest.New()
	}
	o.LogLevels = logging.AtLeast(logging.Warning)
	o.Configure = func(c *config.Config) {
		m.settings.apply(c.Addresses)
		tenants := c.Listeners[0]
		tenants.Port, tenants.MultiTenant = tenantPort, !m.policy
		recovery := c.Listeners[0]
		recovery.Port, recovery.ClientRecovery = recoveryPort, "reconnect"
		c.Listeners = append(c.Listeners, tenants, recovery)
		m.configs[c.Router.ID] = c
	}
	return o
}

func (s settings) apply(rules []config.Address) {
	for i := range rules {
		a := &rules[i]
		a.WaitingHighCount, a.WaitingLowCount = s.high.count, s.high.count/2
		a.WaitingHighBytes, a.WaitingLowBytes = s.high.bytes, s.high.bytes/2
		a.MulticastPatience, a.StallTimeout = s.patience, s.stallTimeout
		if !a.Waypoint && a.Prefix != stallingPrefix { // a broker would deliver the message again
			a.UnsettledTimeout = s.unsettledTimeout
		}
	}
}

// reload gives a router the present settings, and further rules.
func (m *mixed) reload(r *bubble.Router, rules ...config.Address) {
	c := *m.configs[r.ID]
	c.Addresses = slices.Concat(c.Addresses, rules)
	m.settings.apply(c.Addresses)
	var err error
	if m.unlocked(func() { _, err = r.Reload(&c) }); err != nil {
		m.Fatalf("router %s cannot reload: %v", r.ID, err)
	}
}

// reloadUnrelated adds or removes a rule that concerns none of the addresses in use.
func (m *mixed) reloadUnrelated() {
	if len(m.live) == 0 {
		return
	}
	spare, err := config.DefaultAddress(), error(nil)
	spare.Prefix, spare.Distribution = "spare", config.Closest
	if spare.Match, err = address.ParsePrefix(spare.Prefix); err != nil {
		m.Fatal(err)
	}
	r := pick(m.rng, m.live)
	m.logf("router %s reloads", r.ID)
	m.reload(r, []config.Address{spare}[:m.rng.IntN(2)]...)
}

// retune changes the settings at all routers.
func (m *mixed) retune() {
	s := settings{
		high:             pick(m.rng, []load{defaultMark, tightMark, tinyMark}),
		unsettledTimeout: pick(m.rng, []time.Duration{0, 0, 0, mixedUnsettledTimeout}),
		stallTimeout:     pick(m.rng, []time.Duration{20, 30}) * time.Second,
	}
	if m.patience {
		s.patience = pick(m.rng, []time.Duration{0, 1, 2}) * time.Second
	}
	m.settings, m.hadUnsettledTimeout = s, m.hadUnsettledTimeout || s.unsettledTimeout > 0
	m.logf("all routers reload: high mark %v, patience %v, unsettled timeout %v, stall timeout %v", s.high, s.patience, s.unsettledTimeout, s.stallTimeout)
	for _, r := range m.live {
		m.reload(r)
	}
}

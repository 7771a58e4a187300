package autolinks

import (
	"sluice/router/address"
	"sluice/router/control/config"
)

// unconfigured finds the addresses that have an out auto-link and no section. It is guarded by Agent.mu.
type unconfigured struct {
	links    map[address.Address]int // out auto-links, by the address that they serve
	changed  map[address.Address]struct{}
	reported map[address.Address]struct{}
	rules    uint64 // the version by which all have been checked
}

// count notes an auto-link that comes (n = 1) or goes (-1).
func (u *unconfigured) count(cfg *config.AutoLink, self address.Identity, n int) {
	if cfg.In {
		return
	}
	if u.links == nil {
		u.links, u.reported = make(map[address.Address]int), make(map[address.Address]struct{})
	}
	if u.changed == nil {
		u.changed = make(map[address.Address]struct{})
	}
	name := cfg.Serves(self)
	if u.links[name] += n; u.links[name] == 0 {
		delete(u.links, name)
	}
	u.changed[name] = struct{}{}
}

// ReportUnconfigured calls report for each address that has begun or ceased to have an out auto-link and no section.
// It is called after each change of the store, with the version of the address rules.
func (a *Agent) ReportUnconfigured(rules uint64, report func(text string, has bool)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	u := &a.unconfigured
	check := func(name address.Address) {
		has := u.links[name] > 0 && a.treat(name).Default
		if _, had := u.reported[name]; had == has {
			return
		}
		if delete(u.reported, name); has {
			u.reported[name] = struct{}{}
		}
		report(name.Text, has)
	}
	for name := range u.changed {
		check(name)
	}
	if u.changed = nil; rules != u.rules {
		u.rules = rules
		for name := range u.links {
			check(name)
		}
	}
}

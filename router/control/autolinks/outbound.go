package autolinks

import (
	"sluice/router/address"
	"sluice/router/control/config"
	"sluice/router/forward"
)

// outbound finds the addresses that are queues because of an out auto-link. It is guarded by Agent.mu.
type outbound struct {
	links    map[address.Address]int // out auto-links, by the address that they serve
	changed  map[address.Address]struct{}
	reported map[address.Address]struct{}
	rules    uint64 // the version by which all have been checked
}

// count notes an auto-link that comes (n = 1) or goes (-1).
func (u *outbound) count(cfg *config.AutoLink, self address.Identity, n int) {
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

// ReportQueues calls report for each address that has begun or ceased to be such a queue.
// It is called after each change of the store, with the version of the address rules.
func (a *Agent) ReportQueues(rules uint64, report func(text string, has bool)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	u := &a.outbound
	check := func(name address.Address) {
		has := u.links[name] > 0 && isQueue(a.treat(name))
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

// isQueue reports whether an out auto-link makes a queue of an address. A waypoint is one by its section, which all routers have.
func isQueue(t forward.Treatment) bool {
	return t.Default || t.Ingress == t.Egress && t.Distribution != forward.Multicast && t.Distribution != forward.Unavailable
}

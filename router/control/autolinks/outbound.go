package autolinks

import (
	"sluice/router/address"
	"sluice/router/control/config"
)

// outbound tracks the addresses that have an out auto-link, in any phase. Address sections are not considered, because other
// routers may lack them. It is guarded by Agent.mu.
type outbound struct {
	links   map[string]int // the number of out auto-links, by the address that they serve
	changed map[string]struct{}
}

// count records that an auto-link has been added (n = 1) or removed (n = -1).
func (u *outbound) count(cfg *config.AutoLink, self address.Identity, n int) {
	if cfg.In || cfg.Subscription() != "" { // a subscription keeps its jobs by itself
		return
	}
	if u.links == nil {
		u.links = make(map[string]int)
	}
	if u.changed == nil {
		u.changed = make(map[string]struct{})
	}
	text := cfg.Serves(self).Text
	u.links[text] += n
	if u.links[text] == 0 {
		delete(u.links, text)
	}
	u.changed[text] = struct{}{}
}

// ReportQueues calls report for each address whose out auto-links have changed. It is called after each change of the store.
func (a *Agent) ReportQueues(report func(text string, has bool)) {
	a.mu.Lock()
	defer a.mu.Unlock()
	u := &a.outbound
	for text := range u.changed {
		report(text, u.links[text] > 0)
	}
	u.changed = nil
}

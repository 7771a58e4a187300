package reattach

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

const (
	// swapTimeout is how long messages wait for the auto-links of an address that has changed by itself.
	swapTimeout = 10 * time.Second
	// swapInterval is how often swaps in progress are checked.
	swapInterval = 20 * time.Millisecond
)

// A swap replaces idle addresses without a command. Other routers may send at any moment, so the addresses stay
// announced, and their messages are postponed until the new addresses have the destinations of the old.
type swap struct {
	names      []string // the paused names: the address first, then the exchanges that feed it
	old        []*forward.Address
	successors []successor
	deadline   time.Time
}

// A successor lists the destinations that a new address needs before it gets messages.
type successor struct {
	name      address.Address
	autoLinks int              // number of outgoing auto-links
	remote    bool             // it needs receivers at other routers
	announced *forward.Address // nil unless the old address was announced
}

// startSwaps pauses the addresses, waits until no message can reach them any more, and then replaces the addresses that are
// still idle.
func (m *Manager) startSwaps(list []*swap, now time.Time) {
	if len(list) == 0 {
		return
	}
	changes := m.table.Changes()
	for _, w := range list {
		for _, name := range w.names {
			m.swapping[name]++
			changes.Pause(name)
			changes.PauseRouters(name)
		}
	}
	m.router.AwaitBatches()
	var old []*forward.Address
	for _, w := range list {
		if m.noticed(w) {
			m.finish(w)
			continue
		}
		for _, a := range w.old {
			name, _ := address.ParseKey(a.Key)
			s := successor{name: name, autoLinks: autoLinks(a), remote: len(a.Far()) > 0}
			if changes.Replaces(a) && a.Control().FreezeReports() {
				s.announced = a
			}
			w.successors = append(w.successors, s)
		}
		w.deadline = now.Add(swapTimeout)
		m.swaps = append(m.swaps, w)
		old = append(old, w.old...)
	}
	changes.Replace(old)
	for _, w := range m.swaps {
		for i := range w.successors {
			if s := &w.successors[i]; w.old != nil && s.announced != nil {
				s.announced = m.table.AcquireAs(s.name, m.treatment)
				s.announced.Control().Announce(true)
			}
		}
		w.old = nil
	}
	m.detach(old)
	m.finishSwaps(now)
}

// treatment returns the treatment that an address gets when an auto-link creates it, which is possible even if it is
// unavailable to clients.
func (m *Manager) treatment(name address.Address) forward.Treatment {
	t, _ := m.rules.Explicit(name)
	if t.Distribution == forward.Unavailable {
		t.Distribution = forward.Balanced
	}
	return t
}

// noticed reports whether a client or a message would be affected by w.
func (m *Manager) noticed(w *swap) bool {
	if slices.ContainsFunc(w.old, inUse) {
		return true
	}
	if !slices.ContainsFunc(w.old, func(a *forward.Address) bool { return autoLinks(a) > 0 }) {
		return false
	}
	for _, exchange := range w.names[1:] { // links that have the exchange as their target are not paused
		for _, a := range m.table.Changes().Phases(exchange) {
			if in, _ := a.Control().Links(); len(in) > 0 {
				return true
			}
		}
	}
	return false
}

// autoLinks is the number of outgoing auto-links of an address without clients.
func autoLinks(a *forward.Address) int {
	_, out := a.Control().Links()
	return len(slices.DeleteFunc(out, func(l *links.Sender) bool { return l.Info().Class != links.Endpoint }))
}

// finishSwaps ends the swaps that are complete or overdue.
func (m *Manager) finishSwaps(now time.Time) {
	m.swaps = slices.DeleteFunc(m.swaps, func(w *swap) bool {
		if now.Before(w.deadline) && slices.ContainsFunc(w.successors, m.lacks) {
			return false
		}
		m.finish(w)
		return true
	})
}

// lacks reports whether a new address is without some of its destinations.
func (m *Manager) lacks(s successor) bool {
	a := m.table.Find(s.name)
	if a == nil {
		return s.autoLinks > 0 || s.remote
	}
	return autoLinks(a) < s.autoLinks || (s.remote && len(a.Far()) == 0)
}

func (m *Manager) finish(w *swap) {
	for _, name := range w.names {
		m.swapping[name]--
		if m.swapping[name] == 0 {
			delete(m.swapping, name)
			m.table.Changes().Resume(name)
		}
	}
	for _, s := range w.successors {
		if s.announced != nil {
			s.announced.Control().Announce(false)
			s.announced.Forsake()
		}
	}
}

package reattach

import (
	"slices"
	"time"

	"sluice/links"
	"sluice/router/address"
	"sluice/router/forward"
)

const (
	// handoverTimeout is how long messages wait for the auto-links of an address that has changed by itself.
	handoverTimeout = 10 * time.Second
	// handoverInterval is how often handovers in progress are checked.
	handoverInterval = 20 * time.Millisecond
)

// A handover replaces idle addresses without a command. Other routers may send at any moment, so the addresses stay
// announced, and their messages are postponed until the new addresses have the destinations of the old.
type handover struct {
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

// handOver pauses the addresses, waits until no message can reach them any more, and then replaces the addresses that are
// still idle.
func (m *Manager) handOver(list []*handover, now time.Time) {
	if len(list) == 0 {
		return
	}
	changes := m.table.Changes()
	for _, h := range list {
		for _, name := range h.names {
			m.handingOver[name]++
			changes.Pause(name)
			changes.PauseRouters(name)
		}
	}
	m.router.AwaitBatches()
	var old []*forward.Address
	for _, h := range list {
		if m.noticed(h) {
			m.finish(h)
			continue
		}
		for _, a := range h.old {
			name, _ := address.ParseKey(a.Key)
			s := successor{name: name, autoLinks: autoLinks(a), remote: len(a.Far()) > 0}
			if changes.Replaces(a) && a.Control().HandOver() {
				s.announced = a
			}
			h.successors = append(h.successors, s)
		}
		h.deadline = now.Add(handoverTimeout)
		m.handovers = append(m.handovers, h)
		old = append(old, h.old...)
	}
	changes.Replace(old)
	for _, h := range m.handovers {
		for i := range h.successors {
			if s := &h.successors[i]; h.old != nil && s.announced != nil {
				s.announced = m.table.AcquireAs(s.name, m.treatment)
				s.announced.Control().Announce(true)
			}
		}
		h.old = nil
	}
	m.detach(old)
	m.finishHandovers(now)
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

// noticed reports whether a client or a message would be affected by h.
func (m *Manager) noticed(h *handover) bool {
	if slices.ContainsFunc(h.old, inUse) {
		return true
	}
	if !slices.ContainsFunc(h.old, func(a *forward.Address) bool { return autoLinks(a) > 0 }) {
		return false
	}
	for _, exchange := range h.names[1:] { // links that have the exchange as their target are not paused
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

// finishHandovers ends the handovers that are complete or overdue.
func (m *Manager) finishHandovers(now time.Time) {
	m.handovers = slices.DeleteFunc(m.handovers, func(h *handover) bool {
		if now.Before(h.deadline) && slices.ContainsFunc(h.successors, m.lacks) {
			return false
		}
		m.finish(h)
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

func (m *Manager) finish(h *handover) {
	for _, name := range h.names {
		m.handingOver[name]--
		if m.handingOver[name] == 0 {
			delete(m.handingOver, name)
			m.table.Changes().Resume(name)
		}
	}
	for _, s := range h.successors {
		if s.announced != nil {
			s.announced.Control().Announce(false)
			s.announced.Forsake()
		}
	}
}

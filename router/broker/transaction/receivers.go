package transaction

import (
	"cmp"
	"fmt"

	"sluice/links"
)

// Some commits must not begin unless their messages have receivers: a broker's commit cannot be undone, and an address may
// be configured to fail fast. A transaction tracks the receivers of such an address from its first message to that address
// until the transaction ends.

// Receivers tracks the receivers of one address.
type Receivers interface {
	// Present reports whether the address has a receiver. If it has none and provisional is true, a receiver may still be
	// found, and the callback that was passed to Addresses.Follow will be called.
	Present() (has, provisional bool)
	Close()
}

// receiversCost is the approximate number of bytes that tracking an address takes, without its name.
const receiversCost = 256

// require starts tracking the receivers of a message's address, if it has not yet. It returns nil unless the commit needs
// them.
func (h *holding) require(link links.Info, e Envelope) Receivers {
	to := targetOf(link)
	to.address = cmp.Or(to.address, string(e.To))
	if r := h.required[to]; r != nil || !h.open() {
		return r
	}
	r := h.plain.addresses.Follow(link, e, h.x.id.Local(), func() { h.conn.PostFunc(nil, h.receiversChanged) })
	if r == nil {
		return nil
	}
	if h.required == nil {
		h.required = make(map[target]Receivers)
	}
	h.required[to] = r
	h.grow(receiversCost + int64(len(to.address)))
	return r
}

// lacksReceiver reports whether m needs a receiver, and none is there or expected.
func (m *message) lacksReceiver() bool {
	if m.receivers == nil {
		return false
	}
	has, provisional := m.receivers.Present()
	return !has && !provisional
}

// missingReceiver returns why the commit cannot go on, or "". A provisional reason is returned only if there is no other.
func (h *holding) missingReceiver() (reason string, provisional bool) {
	for to, r := range h.required {
		has, mayCome := r.Present()
		if !has && (reason == "" || !mayCome) {
			reason = fmt.Sprintf("%.256q has no receiver", to.address)
			provisional = mayCome
		}
	}
	return reason, provisional
}

// awaitReceivers makes the discharge wait while the result of missingReceiver is provisional. H may be nil.
func (h *holding) awaitReceivers() {
	if !h.open() || h.awaitsReceivers {
		return
	}
	_, h.awaitsReceivers = h.missingReceiver()
	if h.awaitsReceivers {
		h.x.AddPending()
	}
}

// receiversChanged lets a waiting discharge check the receivers again.
func (h *holding) receiversChanged() {
	if h.awaitsReceivers {
		h.awaitsReceivers = false
		h.x.DonePending()
	}
}

// closeReceivers stops tracking receivers when the holding has ended, and releases a discharge that waits for them.
func (h *holding) closeReceivers() {
	for _, r := range h.required {
		r.Close()
	}
	h.required = nil
	if h.awaitsReceivers {
		h.conn.PostFunc(nil, h.receiversChanged) // not from within the call that fails the transaction
	}
}

package forward

import (
	"sluice/links"
	"sluice/router/address"
)

// A balance (links.Balance) counts the messages that have entered for an address, and how each of them has ended. The
// router's links.Ledger keeps the balances by name, so they outlast their addresses. An ordinary (mobile) address or a reply
// address acquires its balance with its first message, and releases it when the address is removed. The pointer is changed
// under the lock of the address, and read without it.

// enterBalance enters a batch that has arrived on r in the address's balance. If the address has no balance, each message
// looks for one by its own address.
func (a *Address) enterBalance(r *links.Receiver, batch []*links.Delivery) {
	if len(batch) == 0 {
		return
	}
	if b := a.balance(r, batch[0]); b != nil {
		b.Enter(batch...)
		return
	}
	for _, d := range batch {
		d.EnterByName(false)
	}
}

// balance returns the balance for d, which has arrived on r, and acquires it if necessary. It returns nil if the address
// has none: for example, if it is neither a mobile nor a reply address, and so only leads to other addresses. Topics
// without links share one balance.
func (a *Address) balance(r *links.Receiver, d *links.Delivery) *links.Balance {
	p := a.Stats.parties()
	if b := p.balance.Load(); b != nil {
		return b
	}
	if a.class() != address.Mobile && a.replies == nil {
		return nil
	}
	ledger := links.LedgerOf(r.Conn())
	if r.Peer().Spool {
		ledger = a.hooks().Active.Ledger
	}
	switch {
	case ledger == nil:
		return nil
	case a.unlinked():
		return ledger.Topics()
	case a.class() == address.Mobile:
		return a.acquireBalance(ledger, knownName(a.Key))
	case r.Anonymous():
		return a.acquireBalance(ledger, string(d.To()))
	}
	return a.acquireBalance(ledger, r.Info().Address)
}

// acquireBalance returns the address's balance, and acquires it under the given name if there is none. An address that has
// been removed acquires none, because it would never be released.
func (a *Address) acquireBalance(ledger *links.Ledger, name string) *links.Balance {
	a.mu.Lock()
	defer a.release()
	p := a.Stats.parties()
	removed := a.Stats.totals.Load() != nil
	if p.balance.Load() == nil && !removed {
		p.balance.Store(ledger.Acquire(name))
	}
	return p.balance.Load()
}

// releaseBalance releases the balance of an address that has been removed.
func (a lockedAddress) releaseBalance() {
	if p := a.Stats.byParty.Load(); p != nil {
		if b := p.balance.Swap(nil); b != nil {
			b.Release()
		}
	}
}

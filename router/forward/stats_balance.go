package forward

import (
	"sluice/links"
	"sluice/router/address"
)

// enterBalance counts a batch that has come for the address.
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

// balance returns that of the address, for which r has brought d. It is nil for an address that only leads to others.
func (a *Address) balance(r *links.Receiver, d *links.Delivery) *links.Balance {
	p := a.Stats.parties()
	if b := p.balance.Load(); b != nil {
		return b
	}
	if a.class() != address.Mobile && a.replies == nil {
		return nil
	}
	ledger := links.LedgerOf(r.Conn())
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

func (a *Address) acquireBalance(ledger *links.Ledger, name string) *links.Balance {
	a.mu.Lock()
	defer a.mu.Unlock()
	p := a.Stats.parties()
	removed := a.Stats.totals.Load() != nil
	if p.balance.Load() == nil && !removed {
		p.balance.Store(ledger.Acquire(name))
	}
	return p.balance.Load()
}

// releaseBalance is called under the lock of an address that has been removed.
func (a lockedAddress) releaseBalance() {
	if p := a.Stats.byParty.Load(); p != nil {
		if b := p.balance.Swap(nil); b != nil {
			b.Release()
		}
	}
}

package links

import "sluice/amqp/transport"

// A RoutedBalance counts the messages of one link of a link route in the Balance (the message counters) of its address. Such
// messages are relayed frame by frame and have no Delivery, which would otherwise do the counting. Every message that Enter
// counts gets one Fate (final result), from End or at the latest from Close.
//
// A RoutedBalance is guarded by the lock of the link's connection. The zero value counts nothing.
type RoutedBalance struct {
	balance  *Balance // nil before Open, after Close, and if the address is not counted
	underWay uint64   // messages of this link that have entered and not ended
}

// Open starts counting under the given address. It must be paired with Close.
func (r *RoutedBalance) Open(conn *transport.Conn, address string) {
	if l := LedgerOf(conn); l != nil {
		r.balance = l.Acquire(address)
	}
	if r.balance != nil {
		r.balance.ensureFailures().details.routed.Store(true)
	}
}

// Enter counts a message that comes in.
func (r *RoutedBalance) Enter() {
	if r.balance != nil {
		r.underWay++
		r.balance.entered.Add(1)
	}
}

// End counts the fate of a message that has come in.
func (r *RoutedBalance) End(f Fate) {
	if r.underWay > 0 {
		r.underWay--
		r.balance.end(f, 1)
	}
}

// Close is called when the link has ended. Messages without a fate are counted as modified, because they may have been
// delivered.
func (r *RoutedBalance) Close() {
	if r.balance != nil {
		r.balance.end(FateModified, r.underWay)
		r.balance.Release()
		*r = RoutedBalance{}
	}
}

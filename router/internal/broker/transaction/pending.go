package transaction

import (
	"time"

	"sluice/amqp/clock"
)

// pending counts messages of anonymous links that may be for a broker, and are neither held nor settled yet. The
// discharge waits for them. Whoever has one ends it if its sender keeps the discharge waiting: see Waited.
type pending struct {
	count int
	then  func() // nil while no discharge waits
	since int64  // when it came, by clock.Now

	overdue bool // see StopWaiting
}

// AddPending makes the discharge wait for a call of DonePending.
func (x *Transaction) AddPending() { x.pending.count++ }

// DonePending ends the wait of one AddPending. Whoever has to call Fail does so first.
func (x *Transaction) DonePending() {
	p := &x.pending
	if p.count--; p.count == 0 && p.then != nil {
		then := p.then
		p.then = nil
		then()
	}
}

// Pending reports whether a discharge has to wait. It is false for nil.
func (x *Transaction) Pending() bool { return x != nil && x.pending.count > 0 }

// AfterPending calls f, at once or later, when nothing is pending. It replaces an earlier f that still waits.
func (x *Transaction) AfterPending(f func()) {
	if !x.Pending() {
		f()
		return
	}
	x.pending.then, x.pending.since = f, clock.Now()
}

// WhenReady is AfterPending for a commit, which also waits until it is known whether its messages have receivers.
func (x *Transaction) WhenReady(f func()) {
	x.AfterPending(func() {
		if x.Active() {
			x.holding.awaitReceivers()
		}
		if x.Pending() {
			x.WhenReady(f)
		} else {
			f()
		}
	})
}

// Waited is how long a discharge has been waiting; zero if none is.
func (x *Transaction) Waited(now int64) time.Duration {
	if x.pending.then == nil {
		return 0
	}
	return time.Duration(now - x.pending.since)
}

// StopWaiting fails the transaction, and has the links ended on which its messages are still pending. X may be nil.
func (x *Transaction) StopWaiting(reason string) {
	if x.Pending() {
		x.pending.overdue = true
		x.Fail(reason)
	}
}

// Overdue reports whether StopWaiting has been called.
func (x *Transaction) Overdue() bool { return x.pending.overdue }

// Withdraw tells that the transaction will be rolled back, so that what is pending need not be sent. X may be nil.
func (x *Transaction) Withdraw() {
	if x != nil && x.pending.count > 0 {
		x.Fail("the client has ended it")
	}
}

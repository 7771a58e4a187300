package transaction

import (
	"time"

	"sluice/amqp/clock"
)

// pending counts the things that a discharge has to wait for. These are messages that may be for a broker and are neither
// held nor settled yet (package ondemand), and the wait for receivers (receivers.go). The owner of a pending message uses
// Waited to end the message if its sender keeps the discharge waiting too long.
type pending struct {
	count int
	then  func() // continues the discharge; nil while no discharge waits
	since int64  // when the discharge began to wait, by clock.Now

	overdue bool // StopWaiting was called while something was pending
}

// AddPending makes the discharge wait for a call of DonePending.
func (x *Transaction) AddPending() { x.pending.count++ }

// DonePending ends the wait of one AddPending. A caller that has to fail the transaction must call Fail first, because the
// discharge may go on at once.
func (x *Transaction) DonePending() {
	p := &x.pending
	p.count--
	if p.count == 0 && p.then != nil {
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

// StopWaiting fails the transaction and marks it as Overdue, if anything is pending. Package ondemand then ends the links
// that still have its messages. X may be nil.
func (x *Transaction) StopWaiting(reason string) {
	if x.Pending() {
		x.pending.overdue = true
		x.Fail(reason)
	}
}

// Overdue reports whether StopWaiting has been called while something was pending.
func (x *Transaction) Overdue() bool { return x.pending.overdue }

// Withdraw is called when the transaction is going to be rolled back. If messages are pending, it fails the transaction, so
// that they need not be sent. X may be nil.
func (x *Transaction) Withdraw() {
	if x.Pending() {
		x.Fail("the client has ended it")
	}
}

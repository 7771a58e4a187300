package transaction

import (
	"cmp"

	"sluice/amqp"
	"sluice/amqp/transport"
)

// Work is a part of a transaction that the router does itself. It gets one call of either Commit or Rollback.
type Work interface {
	// Prepare is called before the commit is decided. It returns the reason why the work cannot be completed, or "".
	Prepare() (reason string)
	// Commit completes the work and calls done once, at once or later, with the reason if it has failed.
	Commit(done func(reason string))
	// Rollback undoes the work.
	Rollback()
}

// A Transaction is the record of one transaction. Fail and Rollback do nothing on a nil Transaction.
type Transaction struct {
	table  *Table
	id     ID
	link   *transport.Endpoint // the client's link to the coordinator
	state  state
	reason string // why it has failed; the first reason is kept
	work   []Work // neither completed nor undone, in the order of enlistment

	incomplete int // number of messages whose last frame has not arrived, apart from pending ones
	pending    pending
	brokerID   ID // the txn-id at the broker after a move; empty if it is the same as id

	ticket  Ticket // sent with outcomes that reach the broker through an auto-link (retirement.go)
	retired uint64 // number of outcomes that have left with the ticket

	holding   *holding // its work on plain links, which is among work; nil for none
	inDoubt   bool     // it has ended without the answer to its commit
	delivered bool     // a receiver may have taken one of its held messages
}

// ID is the txn-id.
func (x *Transaction) ID() ID { return x.id }

// Link is the client's link on which the transaction was declared.
func (x *Transaction) Link() *transport.Endpoint { return x.link }

// BrokerID is the txn-id that messages have on their way to the broker.
func (x *Transaction) BrokerID() ID { return cmp.Or(x.brokerID, x.id) }

// Redeclared notes that the transaction has moved to another broker, which has given it this id. It does nothing on nil.
func (x *Transaction) Redeclared(id ID) {
	if x != nil {
		x.brokerID = id
	}
}

// Reason is why the transaction has failed.
func (x *Transaction) Reason() string { return x.reason }

// Active reports whether the transaction is open and can still be committed.
func (x *Transaction) Active() bool { return x != nil && x.state == active }

// Fail makes the commit fail with the reason, and undoes the work. After Prepare it is too late, and Fail does nothing.
func (x *Transaction) Fail(reason string) {
	if x == nil {
		return
	}
	if was := x.step(partFailed); was != never && x.state != was {
		x.reason = reason
		x.undo()
	}
}

// Enlist adds work. If the transaction is not Active, the work is undone at once.
func (x *Transaction) Enlist(w Work) {
	if !x.Active() {
		w.Rollback()
		return
	}
	x.work = append(x.work, w)
}

// Prepare is called when the client asks for the commit. If it returns nil, the coordinator may commit, and Commit or
// Rollback follows. Otherwise the coordinator must roll back, Rollback follows, and the client gets the error.
func (x *Transaction) Prepare() *amqp.Error {
	if x.incomplete > 0 {
		x.Fail("the client asked for the commit in the middle of a message")
	}
	for i := 0; i < len(x.work) && x.Active(); i++ {
		if reason := x.work[i].Prepare(); reason != "" {
			x.Fail(reason)
		}
	}
	switch x.step(commitAsked) {
	case active:
		return nil
	case failed:
		return RolledBack(x.reason)
	}
	return errUnknown()
}

// Commit completes the work, after the coordinator has committed. It calls done once, at once or later,
// with nil or with the error that the client gets in place of the coordinator's outcome.
func (x *Transaction) Commit(done func(*amqp.Error)) {
	switch x.step(committed) {
	case deciding:
		x.completeNext(done)
	case never:
		done(amqp.Errorf(amqp.CondInternalError, "the router had an internal error, and does not know whether the transaction is committed"))
	default:
		done(errUnknown())
	}
}

// completeNext completes the remaining Work in order, and then calls done. If a Work fails in a local transaction, the rest
// is undone. In a broker's transaction the rest is still completed, because the broker has already committed its part.
func (x *Transaction) completeNext(done func(*amqp.Error)) {
	if len(x.work) == 0 {
		x.step(completed)
		delete(x.table.open, x.id)
		done(x.result())
		return
	}
	w := x.work[0]
	x.work = x.work[1:]
	w.Commit(func(reason string) {
		x.reason = cmp.Or(x.reason, reason)
		if reason != "" && x.id.Local() {
			x.undo()
		}
		x.completeNext(done)
	})
}

// result returns the error for the client after the work of a commit is done, or nil if it has succeeded.
func (x *Transaction) result() *amqp.Error {
	switch {
	case x.reason == "":
		return nil
	case x.id.Local() && x.delivered:
		return Partial("receivers may have taken some of its messages, but " + x.reason)
	case x.id.Local():
		return RolledBack(x.reason)
	}
	return Partial("the broker has committed its part of the transaction, but " + x.reason)
}

// Rollback ends the transaction and undoes its work, unless it is committed already.
func (x *Transaction) Rollback() {
	if x == nil {
		return
	}
	if was := x.step(rolledBack); was != never && x.state != was {
		delete(x.table.open, x.id)
		x.undo()
	}
}

// Abandon is Rollback for a transaction whose coordinator will not answer. If the coordinator may have committed, the held
// messages are forwarded.
func (x *Transaction) Abandon() {
	if x != nil {
		x.inDoubt = x.state == deciding
		x.Rollback()
	}
}

func (x *Transaction) undo() {
	work := x.work
	x.work = nil
	for _, w := range work {
		w.Rollback()
	}
}

func errUnknown() *amqp.Error {
	return amqp.Errorf(amqp.CondTransactionUnknownID, "the transaction was not declared on this connection, or has been discharged")
}

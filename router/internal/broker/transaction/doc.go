// Package transaction keeps the record of a client's transactions (part 4 of the spec) at the router to which the
// client is connected. A transaction is coordinated by a broker, over a relayed link, or by this router (a local one).
// Both have the same record.
//
// The router does two things for a transaction. It remembers that a part of it has failed, so that the commit
// fails: clients such as Qpid JMS do not look at the outcomes of their sends. And it holds the Work that no broker
// sees, which is completed after the commit and undone by a rollback.
//
//	codec.go        declare, discharge, declared and transactional-state
//	errors.go       what a client hears of a failed commit
//	pending.go      messages that the discharge waits for
//	coordinator.go  the link on which a client controls local transactions
//	plain.go        transfers and outcomes on links that lead to no broker
//	holding.go      what one transaction has of those, and its commit
//	outbox.go       its messages for one target
//	receivers.go    whether they have receivers
//	outcome.go      what becomes of them after an outcome
//	retirement.go   outcomes that go to the broker through an auto-link
//	states.go       what can happen to a transaction
//	table.go        the transactions of one connection
//	transaction.go  one of them, with its work
//
// Everything is guarded by the lock of the client's connection, and callbacks run under it.
package transaction

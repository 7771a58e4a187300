// Package transaction keeps the record of a client's transactions (part 4 of the spec) at the router to which the
// client is connected. A transaction is coordinated by a broker, over a relayed link, or by this router (a local one).
// Both have the same record.
//
// The router does two things for a transaction. It remembers that a part of it has failed, so that the commit
// fails: clients such as Qpid JMS do not look at the outcomes of their sends. And it holds the Work that no broker
// sees, which is completed after the commit and undone by a rollback.
//
//	codec.go        declare, discharge, declared and transactional-state
//	errors.go       the errors that a client gets for a failed commit
//	pending.go      messages that the discharge waits for
//	coordinator.go  the link on which a client controls local transactions
//	plain.go        transfers and outcomes on plain links, which are not routed to a broker
//	holding.go      the messages and outcomes that one transaction holds, and their commit
//	outbox.go       the held messages for one target
//	receivers.go    whether held messages have receivers
//	outcome.go      what an outcome means for a message that a commit has forwarded
//	message_log.go  the entries of the message log for messages that no link ends
//	retirement.go   outcomes that go to the broker through an auto-link
//	states.go       the states and events of a transaction
//	table.go        the transactions of one connection
//	transaction.go  one transaction, with its work
//
// A broker's transaction is rolled back if one of its messages is for a plain address without a receiver. So is a local
// one, if the address is a work queue or releases messages while it has no receiver. Topics and reply addresses need no
// receiver. If a broker commits although it has rejected a message, the commit fails with amqp:internal-error. If the
// coordinator link or the connection ends during a commit, the outcome is unknown: messages for plain addresses are then
// forwarded, and messages that were accepted from plain addresses are delivered again.
//
// Everything is guarded by the lock of the client's connection, and callbacks run under it.
package transaction

// Package relay ties a link of one connection to a link of another, as a link route
// wants it: what a client attaches is attached at a broker, and each hears of the
// other as if there were no router between them.
//
//	client ══► Receiver ─ frames ─► Sender ══► broker
//	  near       ◄─ credit, outcomes ─┘          far
//
// A Relay has two ends. The near one is that of whoever has asked for the link, and the
// far one is attached by this router. Which of them is the Receiver depends on who sends.
// Each is a transport.Link under the lock of its own connection. What one has to say to
// the other is posted, except for frames, which are in a queue between them.
//
//	relay.go     how the links are attached, and how they end
//	placement.go which connection to a broker the far end uses
//	claims.go    who has the name of a durable link
//	lookup.go    asking a broker whether it has a subscription
//	detach.go    detaches that wait for the broker's
//	session.go   sessions at the next hop that several links share
//	states.go    what can happen to an end
//	receiver.go  frames come in, wait if they have to, and are queued
//	sender.go    they are written, as far as credit and windows allow
//	credit.go    credit, which goes the other way, and drains
//	departed.go  what senders leave behind, and who waits for that
//	properties.go the properties of flows
//	drain.go     drains that a broker must not be asked for
//	delivery.go  outcomes, which go both ways
//	balance.go   how they count for the address
//	coordinator.go declares and discharges, which the router reads
//	transaction.go a broker's transaction, and those of one connection
//	work.go      messages and outcomes in a transaction
//	tickets.go   outcomes in a transaction that reach the broker through an auto-link
//	cork.go      messages of a transaction go on in batches
//	move.go      how an empty transaction goes to another broker
//	status.go    what management and shutdown see of a link
//
// Nothing is added to messages, and only those to a coordinator are read. All fields of attach,
// transfer, disposition and detach pass, apart from what belongs to one connection: names,
// handles, channels, delivery-ids and windows.
//
// # What a relay holds
//
// The queue has two marks. Above the high one frames stay in stage one, within the window
// of the session that they have come on. The sender gets the credit of the receiver, but
// never for more messages than fit into its byte budget.
//
// # Transactions
//
// Each relay has its own queue, so a discharge could overtake the messages of other links. Every
// router on the path therefore keeps a txn from the broker's declared to its answer to the discharge,
// in a table of the near connection, and applies the same rules:
//
//   - A message counts as pending from its first frame until its last one is written. The far end
//     writes the discharge when none is left, so the order costs no round trip. Dispositions and
//     detaches are posted before the discharge is released, and are written before any transfer.
//   - Where the next hop may not keep that order, a message is pending until its outcome has come:
//     at a broker in another session than the coordinator's, and at Qpid Dispatch. The same holds
//     once the broker has refused a message, since a refusal that crosses the commit comes too late.
//   - Whoever drops or refuses a message fails its txn first. The far end then writes a rollback in
//     place of the commit, and the client gets amqp:transaction:rollback.
//   - Work in a transaction that is not open at the link's next hop does not go on.
//   - When the near end of a coordinator goes, the far end stays until the open transactions are
//     rolled back, or the next hop has not answered for 30 s. After 20 s, it ends the links of pending messages.
//   - A commit names the number of outcomes that take the way of an auto-link. The router at the broker
//     waits for them, and writes a rollback if they do not come.
//
// The client's router also has the record of package transaction, for the work that no broker sees.
//
// # Sessions
//
// The far end of each relay has a session of its own, with a window of its own: none waits
// behind another, and a broker that refuses a link by ending the session ends no others.
// A transaction needs all its links in one session, and so does a pair of links (Shared).
// When a broker runs out of sessions, package pool provides another connection.
//
// # Outcomes of auto-links in a transaction
//
// A message from a shared auto-link may be accepted in a transaction whose discharge takes another path (tickets.go).
// The broker's router offers the capability sluice.token:TOKEN on the coordinator link; without it, the client's router
// fails the transaction. The outcome travels as modified with the annotation x-opt-sluice.retired, which holds the
// token, the transaction's 8-byte number on that link, and the txn-id. Between routers, a third field of the discharge
// says how many such outcomes the commit waits for.
package relay

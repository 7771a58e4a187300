// Package credit decides which router gets how many messages of an address.
//
// Routers with receivers grant credit, for each address, to the routers where
// messages wait. Routers between them only pass on. So a message leaves its
// router when a receiver somewhere will take it, and two workers at two routers
// share work as two at one router do.
//
//	router with messages (Demand)              router with receivers (Supply)
//	  messages wait      ── Need: 5 wait ──►     whose turn is it?
//	  credit 2           ◄── Grant: 2 ──         free credit of the receivers,
//	  sends two          ══ messages ══►         and what they take in a trip
//	  hears outcomes     ◄══ accepted ══
//
// A router is both, often for one address. Both halves are state machines without
// a clock, a socket or a lock: the lock of the address guards them, and the time
// is an argument, in nanoseconds. What they want to say collects in them until
// somebody calls Tell.
//
// # Another router
//
// Four types know of another sluice router, each something else:
//
//	Router           all addresses   who it is, and how long a trip there takes
//	forward.Partner  all addresses   the same, and the way there
//	LedgerThere      one address     credit that this router has there (Demand)
//	ledgerHere       one address     credit that the other router has here (Supply)
//
// What can happen to a ledger is in the tables of states.go.
//
// # Records
//
// All numbers are totals of a ledger, so that a record that comes twice or late
// does no harm. The router with the receivers opens the ledger and gives it a
// number that grows; a higher number begins at zero. A Need without an answer is
// repeated, at growing intervals. If nobody receives from an address inside a router, such as
// that of a client that has left, its answer is a Grant without a ledger.
//
// # How much is granted
//
// With F, the free credit of the receivers here, G, what has been granted and
// neither used nor returned, and H, the messages of other routers that wait here,
//
//	G + H ≤ F + A
//
// where A is what the receivers will probably take while a message is on its way
// (ahead.go). A worker that needs 10 s for a message gets nothing ahead, a fast one
// what it takes in a trip and a half, and one that has stopped soon nothing.
// A buffers.Window bounds G in bytes. A burst (burst.go) counts in H only against
// the router that has sent it.
//
// # Whose turn it is
//
// Of all that waits, here and at other routers, the highest priority goes first,
// and among equals whoever has had least. All senders of a router count as one.
// Whoever comes back after a pause begins level with the others. Messages of this
// router leave as much free credit as has been granted to others; messages that
// have arrived from others may always take it.
//
// # Who is asked
//
// One router more than messages wait or are in flight, and 16 at most. If none grants, more are asked,
// and then all in turn. An event looks only at the ledgers that have credit or something to say (roster.go),
// and at sums of the others. Debug builds recount them (check.go).
//
// # When something goes wrong
//
// Credit that a silent router holds does not count after three trips; it is asked
// back. Messages that were lost on the way are written off. A router that cannot
// be reached, or has a new life, loses what it was granted.
package credit

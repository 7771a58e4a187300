// Package leftover is the account of what departed senders have left behind. It decides who has to wait for that,
// and which messages may be dropped.
//
// An anonymous link has credit before its addresses are known, so no address can keep it out. A user who
// attaches, sends and leaves again and again would fill the memory. Therefore the new anonymous links of
// such a user get little credit until the messages have drained, and none if memory is scarce. A user is charged with:
//
//   - each address that a link has left above its high mark (Account.Charge);
//   - all that a link has undelivered, if some of it is pending or on its way to a broker (ChargeLink);
//   - what is unsettled beyond an uplink, or held for a transaction (Account.SetBacklog).
//
// The jobs that a link leaves hold back the new links of its user that may send more (jobs.go). The work queues that
// anonymous links make are limited for each user (queues.go).
//
// While memory is scarce, those new links are limited once the jobs take three fifths of the memory that they could use.
// From three quarters on, or six sevenths for a whole tenant, they get credit only when their earlier jobs are finished and
// none waits at their target. What they still leave spends an allowance; see restraint.
//
// A link on a link route gets its credit from a broker. What it leaves holds back later routed links (routed.go).
//
// The router also keeps some messages of departed clients to try them again. Those end when it stops (orphans.go).
//
// A limited link starts with one credit, and then gets up to 16 at a time. Memory is scarce when half of it is in use,
// or when an edge router's interior router is short of it.
package leftover

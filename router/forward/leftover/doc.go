// Package leftover accounts for the messages that departed senders have left behind. It decides which new links have to
// wait because of them, and which messages may be dropped.
//
// An anonymous link has credit before its addresses are known, so no address can keep it out. A user who
// attaches, sends and leaves again and again would fill the memory. Therefore the new anonymous links of
// such a user get little credit until the messages have drained, and none if memory is scarce. A user is charged with:
//
//   - each address that a link has left above its high watermark (Account.Charge);
//   - all undelivered messages of a link, if some of them are pending or on their way to a broker (ChargeLink);
//   - messages that are unsettled on an uplink, or held for a transaction (Account.SetBacklog).
//
// The jobs (work-queue messages) that a link leaves hold back the new links of its user that may send more (jobs.go). The
// number of work queues that anonymous links create is limited for each user (queues.go).
//
// While memory is scarce, those new links are limited once the jobs take three fifths of the memory that they could use.
// From three quarters on, or six sevenths for a whole tenant, they get credit only when their earlier jobs are finished and
// no job waits at their target. The jobs that they still leave count against an allowance. The restrictions become stricter
// as the allowance is spent; the type restraint lists the stages.
//
// A link on a link route gets its credit from a broker. The messages that it leaves hold back later routed links
// (routed.go).
//
// The router also keeps some messages of departed clients to try them again. These retries end when the router stops
// (orphans.go).
//
// A limited link starts with one credit, and then gets up to 16 at a time. Memory is scarce when half of it is in use,
// or when an edge router's interior router is short of it.
package leftover

// Package election decides which router has the active receiver of an address with singleActive. Its Board also ranks the
// routers that could dispatch the jobs of an address with messageGroups.
//
// An interior router with receivers for such an address announces itself as a candidate (board.go), and announces the
// address itself only while it leads. So senders, including senders at Qpid Dispatch, see one router with a receiver. An
// edge router counts as one receiver at its interior router, which assigns it its role.
//
// The oldest candidate takes the lead when no other router has it. A leader yields only to an older candidate that leads
// too, as after a partition, or when its receiver stalls. It then becomes a candidate again, behind all others.
//
// A planned restart does not count as a partition. The restarting router activates no receiver until it has rejoined, and
// the routers that it has cut off from each other wait for RestartGrace.
//
// After a stall, other routers go before a local standby that has stalled itself.
package election

// Package election decides which router has the active receiver of an address with singleActive.
//
// An interior router with receivers for such an address announces a candidacy (board.go), and announces the address itself
// only while it leads. So senders, also those at older routers, see one router with a receiver. An edge router is one
// receiver at its interior router, which tells it its role.
//
// The oldest candidate takes the lead when no other router has it. A leader yields only to an older one that leads too,
// as after a partition, or when its receiver stalls. It then enters a new candidacy, behind all others.
//
// A planned restart is no partition. The router elects nobody until it has rejoined, and those that it has cut off from
// each other wait for RestartGrace.
//
// After a stall, other routers go before a local standby that has stalled itself.
package election

// Package lasting decides for how long a named (shared or durable) subscription exists at a router, and what routers tell each
// other about it. While the subscription exists, the router makes a job for it from each matching message that is published here.
//
//	declared in a configuration   it always exists
//	present                       it has a worker at some router
//	absent                        it is kept for keepSubscriptionSeconds, unless somebody ends it
//
// Publishers wait for an absent subscription only if it is declared, or is durable and has not been closed. Any other is called loose
// while it is absent: its jobs are accepted on arrival, and it ends when it is full. The time of a subscription for which publishers
// wait does not run while an edge router is offline. Package subscription says which clients make it durable, close it or end it.
//
// # What routers say
//
// Silence means absence, so a crash, a cut line or an older router needs no message. Each router keeps the time for itself. Beyond
// that, routers exchange a Status, which lets a router that has restarted learn of an absent subscription:
//
//	between interior routers   a key that is announced like an address (Key), which other kinds of router pass on
//	to an edge router          tracking messages for all subscriptions that its clients may publish to
//	from an edge router        tracking messages for the subscriptions of its own workers
//
// Every interior router repeats what it has heard, for as long as it keeps the subscription. So that they do not keep it alive for
// each other, a router that has abandoned a subscription ignores such reports until they have ceased.
//
// A Life is the state of one subscription. It has no lock and reads no clock. The Roster lists the subscriptions of a router, and its
// Omissions those for which it has no room.
package lasting

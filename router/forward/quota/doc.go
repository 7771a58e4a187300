// Package quota shares the totals that clients and routers have in common: announced addresses, subscriptions, and
// the memory for the links, addresses and routing messages of other routers.
//
// One rule applies to all of them (Allows). Any user may take from a total until only its reserve is left. The reserve is
// for light users, which hold little compared with the amount that is still free. As with buffers.Holder, the decision
// needs no search of a list. The reserve has tiers, so that the other connections of a heavy connection's user, and the
// other users of a heavy user's tenant, still find room.
//
// A Ledger counts how much each connection, user, tenant and router holds. With each link, an edge router reports to its
// interior router how much the client behind the link holds, so the rule reaches that client. An edge router of Qpid
// Dispatch does not report this, and counts as one client.
//
// An edge router has accepted its client's link by the time the interior router refuses it. It then ends a
// subscription with that error, and keeps any other address locally while it retries. Meanwhile it refuses new
// addresses to clients that have an eighth of its links, and at least 64.
package quota

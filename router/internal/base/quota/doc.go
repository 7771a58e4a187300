// Package quota shares the totals that clients and routers have in common: announced addresses, subscriptions, and
// the memory for the links, addresses and routing messages of other routers.
//
// One rule applies to all of them (Allows). Anybody may take from a total until only its reserve is left, which is
// for light users: those who hold little compared with what is still free. As with buffers.Holder, nobody searches
// a list to decide. The reserve has tiers, so that the other connections of a heavy connection's user, and the other
// users of a heavy user's tenant, still find room.
//
// A Ledger counts what each connection, user, tenant and router holds. An edge router tells its interior router with
// each link what the client behind it holds, so the rule reaches that client. An older edge router or
// Qpid Dispatch does not, and counts as one client.
//
// An edge router has accepted its client's link by the time the interior router refuses it. It then ends a
// subscription with that error, and keeps any other address locally while it retries. Meanwhile it refuses new
// addresses to clients that have an eighth of its links, and at least 64.
package quota

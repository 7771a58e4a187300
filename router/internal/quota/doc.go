// Package quota shares the totals that clients and routers have in common: announced addresses, subscriptions, and
// the memory for the links, addresses and routing messages of other routers.
//
// One rule applies to all of them (Allows). Anybody may take from a total until only its reserve is left, which is
// for light users: those who hold little compared with what is still free. As with buffers.Holder, nobody searches
// a list to decide. The reserve has tiers, so that the other connections of a heavy connection's user, and the other
// users of a heavy user's tenant, still find room.
//
// A Ledger counts what each connection, user, tenant and router holds. An edge router tells its interior router with
// each link what the client behind it holds, so the rule reaches that client.
package quota

// Package summary lets a router learn which messages the receivers behind another router want. It has no locks, goroutines
// or I/O.
//
// A summary is the OR of the receivers' filters. It is divided into parts, so that a change costs one part however many
// filters there are. A filter never moves to another part, and a peer applies a summary only while it has all of its parts:
// in doubt, it sends every message.
//
//	Layout ─► Scan ─► Update ─► Replica, or a Pool ─► Compiled
//	           ▲
//	        Tracker: the parts that one peer has
//
// A message goes to a next hop if a router behind it has a matching summary or none. The receiver's router always
// filters again, so a summary that is incomplete, unreadable, time-dependent or over budget simply counts as none.
//
// # Wire format
//
// A part is an AMQP list of filters in the encoding of filter/key.go. It has up to partBytes, or one longer filter.
//
// Interior routers announce mobile addresses _$sluice.1/f/ID/CODE/KEY (control/network/summaries.go), which are
// accepted only from router ID, with flood distribution. A name has at most 4 KiB; a router announces 1 MiB and
// compiles 64 MiB. CODE is:
//
//	BASE64URL    the whole summary, which holds while the router has no other CODE for the address
//	p.BASE64URL  one part
//	n.NUMBER     the summary is complete with that many parts
//
// On an edge connection, the receiving end of the address's link sends a binary flow property (links/filter.go). It leaves
// out the filters that only the peer's own receivers have.
// The property, sluice.filter-parts, is a change: a list of complete (boolean), then pairs of id (ulong) and part (binary).
// An empty part removes the id. A topic's parts include the filters of its subscriptions.
package summary

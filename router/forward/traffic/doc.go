// Package traffic holds message counts that can be summed over the routers of a mesh: a message
// counts where it enters the mesh and where it leaves, and nowhere in between.
//
//	multicast, exchange     sent once, and delivered once per receiver
//	waypoint, link route    sent and delivered once; the broker's links and messages are separate figures
//	anonymous sender        a client, but no address's sender; its messages count at their address, possibly at
//	                        its edge router's interior router
//	topic                   sent at the topic, or under "(other topics)" if that has no link at an anonymous
//	                        sender's router; delivered at the subscribed topic or pattern
//	dynamic reply address   sent and delivered at the receiver's router, while the receiver is attached
//	management              not counted, nor is any dynamic address of a connection that uses management
//
// For Qpid Dispatch, the console derives the figures from its links. It then misses dynamic
// addresses, and links that last less than one poll.
//
// Half of the room for the names of addresses without clients is reserved for addresses with failures. When the room is
// full, idle names are removed after ten seconds.
//
// # Special cases in the balance
//
// An address's balance is the account of its messages by outcome, which "sluice stat traffic" shows. A message has one outcome
// there, however many copies are made of it, and only lost copies count in addition. Unlike the balance's figure
// received, the figure sent leaves out messages that were refused on arrival or had no address, and counts a reply at its
// requester's router. Names are listed without a leading slash.
//
//   - A message on a link route counts under the address of its link. If the link ends before the outcome, the message is
//     modified, and a pre-settled message that is lost counts again as dropped. Routed links without an address are in no balance.
//   - Each subscription that is skipped for slow filters counts one lost copy, even if its filter would not have matched.
//   - The lost copies of a wildcard at another router count under its pattern. Discarded messages are listed under the
//     name of their topic, even if the topic's other messages count under "(other topics)".
//   - Messages that the router holds for a transaction count from the commit, and again if the router has to resend them.
//     Messages that go straight to a broker count with the broker's outcome, even if they are rolled back later.
//   - Loss at a later router: a reply that a temporary queue has accepted, or a pre-settled multicast that has crossed an edge
//     connection, already counts as delivered. The router that loses it counts a lost copy.
//   - A message is dropped if it fails and nobody will resend it: it was pre-settled, aborted, already accepted or one copy of
//     several, or its sender has left or ignores outcomes.
//   - A tenant's anonymous messages that the policy refuses count under "(other addresses)".
package traffic

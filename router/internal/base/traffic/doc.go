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
// For Qpid Dispatch and older routers, the console derives the figures from their links. It then misses dynamic
// addresses, and links that last less than one poll.
//
// Half of the room for the names of addresses without clients is reserved for addresses with failures. When the room is
// full, idle names are removed after ten seconds.
package traffic

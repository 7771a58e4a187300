// Package ondemand takes the messages of anonymous links to link routes, over links that the router opens on demand.
//
//	anonymous link ─► guard ─► forwarder ─┬─► forward.Anonymous                     no route
//	                                      └─► target ─► address ─► links.Sender ══► broker
//
// The anonymous link stays a links.Receiver, and its messages stay deliveries. Each address that a client's connection
// sends to is a target, with a hidden address of its own whose only destination is the link to the broker. So credit,
// the three stages, streams, ttl and outcomes are those of any address, and a queue that is blocked delays no other until
// its messages have used up the credit of the anonymous link. Package routes decides where the link goes, as if the
// client had attached it, and a relay.Feed attaches it. Until then the messages are in a pending.Queue.
//
// A link ends only when all its messages have their outcomes, and pre-settled ones are sent unsettled for that. So
// the next link to the address cannot overtake it, and a loss is counted.
//
// In a broker's transaction, a message for a link route or a waypoint goes the same way as a links.Posting, on a link in the
// session of the coordinator. The discharge waits for its outcome. So does a message on a link to a waypoint
// that uses the shared auto-link, because it was attached before the coordinator or in another session.
//
//	forwarder.go  which messages of one anonymous link are routed
//	links.go      the targets of a connection: how many have a link, and for how long
//	target.go     one of them
//	states.go     what can happen to it
//	outage.go     messages of a JMS client while their broker is away
//	shared.go     the same for any client of waypoints and auto-links, whose targets have no link
//	withheld.go   outcomes of their messages for which a send would throw
//	posting.go    messages in transactions
//	delay.go      messages with a delivery delay
//
// Everything is guarded by the lock of the client's connection, also after that has closed.
package ondemand

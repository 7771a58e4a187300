// Package ondemand takes the messages of anonymous links to link routes, over links that the router opens on demand.
//
//	anonymous link ─► guard ─► forwarder ─┬─► forward.Anonymous                     no route
//	                                      └─► target ─► address ─► links.Sender ══► broker
//
// The anonymous link stays a links.Receiver, and its messages stay deliveries. Each address that a client's connection sends
// to is a target. A target has a hidden address of its own, whose only destination is the link to the broker. So credit,
// buffering, streamed messages, ttl and outcomes work as for any address, and a blocked queue delays no other queue until
// its messages have used up the credit of the anonymous link. Package routes decides where the link goes, as if the client
// had attached it, and a relay.Feed attaches it. Until then the messages are parked: they wait in a pending.Queue.
//
// An unused link is closed only when all its messages have their outcomes; pre-settled messages are sent unsettled for that
// purpose. So the next link to the same address cannot overtake those messages, and a lost message is counted.
//
// In a broker's transaction, a message for a link route or a waypoint takes the same path, as a links.Posting, on a link in
// the session of the coordinator. The discharge waits for its outcome. This also applies to a message on a client's link to
// a waypoint that would otherwise use the shared auto-link, because the link was attached before the coordinator or in
// another session.
//
//	forwarder.go  which messages of one anonymous link are routed
//	links.go      the targets of a connection: how many have a link, and for how long
//	target.go     one target, with its link
//	states.go     the states and events of a target
//	outage.go     messages of a JMS client while their broker is unavailable
//	shared.go     messages of any client that wait for the broker of a waypoint or auto-link
//	withheld.go   outcomes of such messages that would make a JMS client's send throw
//	posting.go    messages in transactions
//	delay.go      messages with a delivery delay
//
// Everything is guarded by the lock of the client's connection, even after the connection has closed.
package ondemand

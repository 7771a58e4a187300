// Package autolinks attaches links to containers, mostly brokers, by itself, as autoLink
// entities say: in for messages that a queue gives to the network, out for those that it gets.
//
//	engine.go  when each link is attached, again and again if it must be
//	agent.go   does what the engine wants, and hears of containers
//	link.go    a link, in a session of its own
//	terminus.go  what it asks of the source or target
//	probe.go   whether Artemis is asked for a queue
//	stranded.go  when a link that Artemis has drained is replaced
//	outbound.go  which addresses have an out auto-link
//	subscriptions.go  auto-links that are workers of declared subscriptions
//	status.go  what management shows
//
// There is a link for each pair of an auto-link and a connection to a container that it
// means. Each has a session of its own, because some brokers refuse a link by ending its
// session, and pauses of its own, so that a queue that is not there harms no other.
//
// An edge router with more than about 25,000 auto-links makes JMS publishers wait for a receiver on every address.
package autolinks

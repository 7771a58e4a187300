// Package live knows the state of a running router: its connections and links, and
// what they carry. Management and metrics read it here.
//
//	state.go     the connections that there are, and what they are looked at with
//	past.go      what connections have carried that have ended
//	snapshot.go  all that is measured, at one moment (package measure)
//	network.go   the mesh, and the connections of edge routers
//	links.go     every few seconds, what each link does and waits for
//	link_listing.go, link_index.go
//	             the part of the links that management asks for
//	waits.go     why it waits, and for whom
//	address_facts.go  the parts of that which all senders of an address share
//	problems.go, problems_links.go, suspects.go
//	             the snapshot in which package problems finds what is wrong
//	slow_subscribers.go, held_queues.go, dominant_senders.go, interruptions.go, sites.go, reload.go, typos.go
//	             the parts of it that need a history
//	lost.go      edge routers that have vanished
//	refusals.go  logins that were refused
//	messages.go  what messages say of themselves, for the log
//	stuck.go     warnings of deliveries that do not go on
//	views.go     one connection, link or address, as management shows it
//	act.go       what management does to connections and links
//
// Nothing here is on the message path. Connections are looked at one after the
// other, in short holds of their locks.
package live

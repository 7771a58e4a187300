// Package live knows the state of a running router: its connections and links, and
// what they carry. Management and metrics read it here.
//
//	state.go     the connections that there are, and what they are looked at with
//	past.go      what connections have carried that have ended
//	snapshot.go  all that is measured, at one moment (package measure)
//	network.go   the mesh, and the connections of edge routers
//	links.go     every few seconds, what each link does and waits for
//	problems.go  what is wrong now, and what to do
//	slow_subscribers.go, interruptions.go, sites.go, reload.go, typos.go
//	             problems that need a history, each with its own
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

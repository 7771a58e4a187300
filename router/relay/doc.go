// Package relay ties a link of one connection to a link of another, as a link route
// wants it: what a client attaches is attached at a broker, and each hears of the
// other as if there were no router between them.
//
//	client ══► Receiver ─ frames ─► Sender ══► broker
//	  near       ◄─ credit, outcomes ─┘          far
//
// A Relay has two ends. The near one is that of whoever has asked for the link, and the
// far one is attached by this router. Which of them is the Receiver depends on who sends.
// Each is a transport.Link under the lock of its own connection. What one has to say to
// the other is posted, except for frames, which are in a queue between them.
//
//	relay.go     how the links are attached, and how they end
//	placement.go which connection to a broker the far end uses
//	session.go   sessions at the next hop that several links share
//	states.go    what can happen to an end
//	receiver.go  frames come in, wait if they have to, and are queued
//	sender.go    they are written, as far as credit and windows allow
//	credit.go    credit, which goes the other way, and drains
//	properties.go the properties of flows
//	drain.go     drains that a broker must not be asked for
//	delivery.go  outcomes, which go both ways
//	status.go    what management and shutdown see of a link
//
// Nothing is added to messages, and nobody looks into them. All fields of attach,
// transfer, disposition and detach pass, apart from what belongs to one connection: names,
// handles, channels, delivery-ids and windows.
//
// # What a relay holds
//
// The queue has two marks. Above the high one frames stay in stage one, within the window
// of the session that they have come on. The sender gets the credit of the receiver, but
// never for more messages than fit into its byte budget.
//
// # Sessions
//
// The far end of each relay has a session of its own, with a window of its own: none waits
// behind another, and a broker that refuses a link by ending the session ends no others.
// A transaction needs all its links in one session, and so does a pair of links (Shared).
// When a broker runs out of sessions, package pool provides another connection.
package relay

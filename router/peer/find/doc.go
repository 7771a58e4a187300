// Package find searches one router for the messages with a given message-id. Package tap carries the question through the mesh, and
// decides which findings the user may see.
//
// There is no index, so the message path does no work for a search. A search visits the places where messages wait, in the order in
// which a message passes them, and so also finds a message that moves on meanwhile:
//
//	incoming links ─► pending queues ─► queues of addresses ─► outgoing links ─► spool
//
// A stored job stays in the spool until it is finished, wherever else it is.
//
// A search holds the lock of one connection or address at a time, and pauses between them to leave the processors to the traffic.
//
// A search does not see link-routed messages, those of an uncommitted transaction, or those that wait before routing for a sender that
// has disconnected.
//
//	id.go       which message-ids the user's text means
//	search.go   the visits, and their pace
//	results.go  sightings become findings
//	finding.go  a finding, and its description
package find

// Package qd holds what connections between routers have in common: the names
// and shapes that Qpid Dispatch gives them on the wire, and the links that carry
// the messages of many addresses. "qd." is how Qpid Dispatch begins its names.
//
//	names.go     capabilities, conditions, addresses and properties
//	open.go      what a router says of itself in open
//	links.go     the attaches of links between routers
//	tracking.go  messages between an edge router and an interior one
//
// Packages trunk, uplink and edges are built from it.
package qd

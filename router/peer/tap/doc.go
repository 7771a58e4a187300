// Package tap shows a client the messages that are sent to an address anywhere in the mesh.
//
//	client ◄─ link ─ A ◄─ link ─ B ◄─ link ─ E      records go left, each link was attached by its left end
//
// A tap is a link from [Source]. The router that answers it attaches the same link to each neighbour that
// is not on the request's path, and a router that has the tap already refuses it. So the links form a tree, which
// ends with the client's link, and whose branches grow again elsewhere when a connection is lost. No message can start
// a tap: a request comes only over a connection whose peer is known, and Qpid Dispatch passes nothing on.
//
// The router where a message enters the network copies its beginning, and sends a links.TapID along with it. Later routers
// report only where it went, and the client's router joins the reports. The message path only takes a token and hands over
// a links.Observation. All else is done by one goroutine for each tap, which drops and counts the excess.
//
// A request with a message-id instead of an address is a search ("sluice find"). It uses the same tree and the same rights, but observes
// no messages. Each router searches itself once (package find), and says that it is done when its branches are done too.
//
//	request.go   what a link asks for, and which addresses that may be
//	access.go    who may tap
//	taps.go      the taps of a router, and its connections to others
//	observe.go   the message path
//	tap.go       one tap at one router
//	search.go    one search at one router
//	memory.go    who is charged for it
//	branches.go  its links to the next routers
//	join.go      reports become one record for each message
//	record.go    what the links carry
//	excerpt.go   the headers and the first KiB of a message
package tap

// Package uplink holds the links of an edge router on its connection to an
// interior one, as Qpid Dispatch has them.
//
//	endpoint session  sender    anonymous: everything that this router cannot place
//	                  receiver  downlink: what is inside this router, from outside
//	                  proxies   a receiver for each mobile address with consumers here,
//	                            a sender for each with producers here
//	core session      receiver  tracking: which proxy senders lead to somebody
//	                  sender    heartbeat
//	                  sender    questions: is an address a link route?
//	                  sender    requests to management, if it is allowed: there is a link route here
//	                  receiver  the replies to these, and an older router's answers to the questions
//	                  sender    questions: are the subscriptions here in force beyond?
//	sessions          links of clients that a link route leads on, a session for each
//	streams           a link, and a session, for each message that is not complete
//
// One of several connections is active and has links; the others are there to
// take over. Package control/edge decides which, and which proxies there should
// be; this package does it, under the lock of the connection.
//
// To the addresses here a proxy is an ordinary link. A proxy receiver is metered by the
// credit of the consumers here (forward/credit_edge.go). A proxy sender is a destination while somebody is
// there beyond, at a cost of 1, so that consumers here are closer. Neither is
// told to the network, and what came down does not go up again.
//
// The interior router gives no credit per address on the anonymous link. So whatever shares it has an
// address of its own here, with a window that outcomes reopen: each client beyond that gets replies
// (clients.go), each target of an exchange, and each anonymous link of a client (forward/edge_uplink.go).
//
// A client that attaches a link waits until the interior router has said whether its address
// is a link route, for askPatience at most.
package uplink

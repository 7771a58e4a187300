// Package routes is the table of link routes: which links go on to a broker, and to which.
//
//	attach ─► Table ─► pattern ─┬─► containers of this router
//	                            ├─► clients and edge routers that have asked for it
//	                            └─► other routers that have said that they know one
//	                                         │
//	                                    relay.Begin
//
// A route is known by its direction and its pattern: In is for links on which the client
// sends, and whose target matches, Out for links on which it receives, and whose source does.
// Several entities may say the same pattern, and lead to several containers.
//
// Whoever is connected here goes first, then other routers. All links of a client lead to the
// same container as long as that is there, since a transaction needs that. Different clients
// take turns. No route applies to the routers' own addresses (package reserved).
//
// In a session with a broker's coordinator, links go where that goes if they can (sessions.go), those to
// waypoints included (waypoints.go). The first one may take the coordinator elsewhere (move.go). One that
// cannot is refused only if transactions are sure to use it.
//
// JMS clients need more: subscriptions.go attaches their subscriptions at a broker, under the names of
// subscription_names.go, search.go finds one by its name alone, retry.go holds an attach while the broker
// is away, and autolinked.go has publishers wait for the broker of an auto-link, for as long as claims.go says.
package routes

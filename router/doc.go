// Package router assembles an AMQP 1.0 router from its parts. [Start] runs one inside a Go
// program or test; [New] and [Router.Run] are for a process that is nothing but a router.
//
//	New, Reload, management ─► store ─► server, login, rules
//	server ─► admission ─► links ─► forward ─► links
//
// # Methods that a program needs
//
// [Router] has many methods, but a program needs only a few:
//
//	URL, Addrs, HTTPAddrs   where the router listens
//	Ready, Readiness        whether it serves, and what it waits for if not
//	Reload, ReloadFailed    apply a new configuration, or report that it could not be read
//	OnReloadRequest         let "sluice reload" reload the program's configuration
//	Run                     serve, after New; Start calls it for you
//	Close                   stop the router
//
// The other methods serve the management agent and the project's tests. Many of them use types of packages other than config,
// which may change in any release. To change a running router, call [Router.Reload] with a new configuration.
//
// # Goroutines
//
//	every router     one that sweeps, one for auto-links, and two for management
//	interior router  one each for the mesh, for credit, and for the services to edge routers
//	edge router      one for the uplinks
//	after the start  one that follows how the router learns the subscriptions of a mesh, for 10 s at most
//	each listener, HTTP listener, connector, TLS profile and identity provider
//	                 one
//	each connection  its reader and, while its socket is full, its writer; on Linux, a reader only
//	                 while the connection is busy or has to wait
//
// Run waits for all of these. On Linux, the process also has one event loop, which serves the sockets
// of all its routers and never ends; see [Router.Close]. Besides, package driver begins short ones,
// which only finish work between connections, package auth some that compare passwords, and
// package logging those that write logs.
//
// The order of locks is in package links.
package router

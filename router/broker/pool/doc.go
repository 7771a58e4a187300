// Package pool decides which connection to a broker carries a routed link or an auto-link.
//
// Each link has a session of its own, because RabbitMQ answers many errors by ending the session.
// Brokers limit the sessions of a connection, so the pool of a connector dials more:
//
//	primary     the connector's own connection; routes and auto-links are active while it is open
//	overflow    dialed when sessions run short; closed when idle, and with the primary
//	dedicated   one for each client, with connectionPerClient; see package tether
//
// A broker that has connected to a listener cannot be dialed, so its pool has only the primary.
// A link holds a Lease from before its attach until its end. Messages never touch the pool.
//
// At a broker that allows one connection for each container ID, durable links and transactions stay on the primary.
// The connector's hostname applies to all connections of its pool, also after a failover or a redirect.
package pool

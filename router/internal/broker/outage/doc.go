// Package outage has a JMS client wait for a broker that is away.
//
// The client's failover waits for a broker that it cannot connect to, but passes a refused link or a released message on to
// the application. So the router retries the link, and in the end closes the connection. The wait also keeps the client from
// reconnecting in a tight loop.
package outage

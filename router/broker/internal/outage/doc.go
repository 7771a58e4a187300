// Package outage makes a JMS client wait for a broker that is unavailable.
//
// The client's failover waits for a broker that it cannot connect to, but passes a refused link or a released message on to
// the application. The router therefore retries the link itself, and closes the client's connection if the broker does not
// return in time. The wait also keeps the client from reconnecting in a tight loop.
package outage

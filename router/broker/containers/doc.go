// Package containers knows which brokers are connected: the peers of connections of role route-container. Link routes and
// auto-links lead to them, by their container-id, or by the name of the listener or connector.
package containers

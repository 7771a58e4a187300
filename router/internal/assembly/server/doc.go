// Package server runs a router's listeners and connectors, and each connection from its login
// to the graceful shutdown. It is the store's handler for those entities and for what they refer to.
package server

// Package server runs a router's listeners and connectors, and each connection from its login to its end. It
// is the store's handler for listeners and connectors, for the entities that they refer to, and for link routes. It also
// decides who may use the HTTP paths of a listener, which package web serves.
package server

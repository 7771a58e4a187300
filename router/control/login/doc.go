// Package login authenticates the clients of a listener. Certificates, passwords, tokens and
// authentication services are each a [Method]; a [Login] runs them for one connection.
package login

// Package lock has the mutexes of the data plane below router. They are those of package sync, except in
// builds with the tag "poison", where they check the lock order of links/doc.go.
package lock

// Package guards runs each access check on each transport and listener role, against a real router on
// loopback. Every case has two attempts: one that the check must let pass, and one that it must stop.
//
// TestChangedFields changes single fields of configurations in Go, in fake time, and checks that each result is refused or
// keeps its guards.
package guards

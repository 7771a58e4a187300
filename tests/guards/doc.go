// Package guards runs each access check on each transport and listener role, against a real router on
// loopback. Every case has two attempts: one that the check must let pass, and one that it must stop.
package guards

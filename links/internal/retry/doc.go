// Package retry decides when a message that has failed at a work queue, a shared subscription or an address with redeliver
// is tried again, and when it is given up. Its function is pure. Package links keeps the history, and acts on the decision.
//
// The history has only what the message may have caused. A wait at its address for a busy or absent worker is not in it,
// nor is a delivery that has only been in a prefetch buffer.
package retry

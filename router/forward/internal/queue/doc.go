// Package queue is the queue in which messages wait at an address.
package queue

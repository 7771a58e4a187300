// Package retry decides when a message that has failed at a work queue, a shared subscription or an address with the
// redeliver setting is tried again, and when it is given up. Decide is a pure function. Package links keeps the history of
// each message, and acts on the decision.
//
// A work queue is an address whose messages wait for a receiver and are retried when they fail, and a shared subscription is
// a subscription to a topic whose receivers compete for its messages. The receivers of all these addresses are called
// workers, and a message at a work queue is a job. In a round, a message is offered to each worker once. A worker refuses a
// message by releasing or modifying it.
//
// The history is meant to count only failures that the message itself may have caused. It excludes the time that the message
// waits at its address for a busy or absent worker, and deliveries that have only reached a worker's prefetch buffer. The
// exception is History.Returns, which does not give a message up by itself.
package retry

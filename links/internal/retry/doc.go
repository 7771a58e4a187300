// Package retry decides when a message that has failed at a work queue, a shared subscription or an address with the
// redeliver setting is tried again, and when it is given up. Decide is a pure function. Package links keeps the history of
// each message, and acts on the decision.
//
// The receivers of such an address are called workers, and a message at a work queue is a job. In a round, a message is
// offered to each worker once. A worker refuses a message by releasing or modifying it.
//
// The history counts only failures that the message itself may have caused. It excludes the time that the message waits at
// its address for a busy or absent worker, and deliveries that have only reached a worker's prefetch buffer.
package retry

// Package absence decides whether a message waits for a receiver that is not there, and for how long. Package forward
// collects the inputs, and keeps the messages in their ordinary queues.
package absence

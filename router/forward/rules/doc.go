// Package rules says what each kind of address does with the messages of each kind of sender. It has no link, lock or clock:
// package forward collects the facts (queue_rules.go), and acts on the answers.
//
// A Rules value is an Address and the Origin of a message. It answers five questions about a message:
//
//	IsJob, Keep   is it kept after it has been sent, and for which events?
//	Wait          does it wait while there is no receiver? (PlaceholderTime, if one is expected back)
//	Acceptance    when does its sender hear accepted?
//	RetryPeriod   for how long is it tried again?
//	End           what becomes of it if it is never processed?
//
// testdata/rules.txt shows the answers for the usual kinds of address and sender.
//
// A job is a message that waits for a receiver (a worker) and is retried, and a work queue is an address that treats its messages
// so. A named subscription to a topic is a work queue at a hidden address. Package lasting decides for how long it exists, and
// when it accepts jobs in place of its absent workers. A multicast address has no rules of this kind: each receiver has a queue of
// its own, and forward/topic_repeat.go decides what is kept for it.
package rules

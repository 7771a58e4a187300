// Package failures finds the addresses and receivers whose messages keep failing.
//
// Package live passes the router's counters to a History every few seconds, whether or not management asks for problems. The
// History compares their growth with the thresholds in counts.go, so that a low rate of failures, or the burst of failures
// during a restart, is not reported. Package problems turns the reports into text.
//
// A router reports an address when one of these thresholds has been reached for 20 s, or for stuckDeliverySeconds if that is less:
//
//   - Of the deliveries to one receiver, 10% are rejected, released or modified.
//   - Of the deliveries to all receivers of an address, however short-lived, 10% are rejected, or 40% are rejected or modified.
//     The threshold is 90% if deliveries that were left unsettled are included, and 100% if releases are included too. It is 1%
//     for deliveries that were lost with receivers that had accepted nothing, as in a crash loop. A router with more than 20,000
//     links and addresses does not apply these thresholds.
//   - Of the messages sent to an address, except over link routes, 10% are rejected, expired or dropped. The threshold is 90% if
//     modified messages are included, and 100% if released ones are included too.
//   - Of all replies, 10% fail in any way.
//   - Three messages in 5 s go to ever new addresses that have no receiver.
//   - A poison message, which is one with a delivery-count of 5 or more, fails again, other than by a release or at a work queue.
//
// A poison message whose broker does not count deliveries is found only by its share of the failures. On a link route, the
// rollbacks of a transacted receiver count only when a message returns with a delivery-count of 2 or more.
package failures

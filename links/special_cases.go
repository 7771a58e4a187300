package links

// This file has no code. It records behaviour at the edges of the rules in the guide, on which users need not act.
//
// Outcomes
//
//   - A receiver that closes cleanly without settling releases its messages. A message that had several receivers counts as
//     modified instead.
//   - A work queue retries pre-settled jobs like any others, unless the worker has asked for settled messages. Their sender
//     hears of no rejection, and neither does a sender that has left, so only the traffic statistics show such jobs.
//   - A work queue reports only accepted or rejected to its senders, because nearly all client libraries surface these two
//     outcomes, and many ignore released and modified.
//   - At a shared subscription, a final release reaches the sender as modified once an attempt has failed. The sender of a
//     streamed message whose worker fails or is lost never hears accepted, whatever other subscriptions do.
//
// Dead letters
//
//   - The annotation x-opt-sluice.failed-address names the queue as its tenant does, without the tenant's prefix. For a queue
//     of the tenant acme, the dead-letter addresses failed and acme/failed mean the same.
//   - The traffic statistics count a dead letter as rejected or expired at its queue, and as a new message at the dead-letter
//     address.
//   - The configuration check refuses dead-letter addresses that form a loop.
//
// A single active receiver
//
//   - When the active receiver loses its role by the unsettled timeout, a transaction that holds one of its jobs is rolled
//     back. While a job is in a transaction, the longer of the unsettled timeout and the transaction timeout applies.
//
// Auto-links
//
//   - After a message has made the broker close an outgoing auto-link, the router sends that sender's messages, and other
//     messages with the same defect, one at a time until one succeeds. Other messages overtake them meanwhile. If too many
//     wait, those with the same defect are rejected without being sent.
//   - RabbitMQ 4 ends a link at an aborted message. An auto-link is then replaced without loss.
//   - While the broker is away, unsettled durable messages whose sender's connection has broken do not wait for it, because
//     the sender resends them. A message that waits for a multicast waypoint is treated like one in flight to the broker.
//   - An incoming auto-link ignores the filters of the address's receivers. A transacted receiver cannot have a filter if the
//     auto-link has one.
//   - When a consumer leaves a waypoint, the router keeps its prefetched messages for up to 3 s for the next consumer. A JMS
//     receiveNoWait on an empty waypoint can take 250 ms if the broker is at another interior router.
//
// Qpid Dispatch
//
//   - A receiver at Dispatch that settles in large batches starts slowly, and one that stalls in the middle of a message can
//     block others.
//   - All receivers behind one Dispatch router share one redelivery quota.
//   - Dispatch lets a commit overtake the messages of its transaction, unless the client's own router is sluice.

package links

// This file has no code. It records the special cases of delivery and flow control that are intended, or at least accepted,
// and that the guide leaves out because users rarely have to act on them. The guide's limits.md has the numbers.
//
// # Outcomes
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
// # Dead letters
//
//   - The annotation x-opt-sluice.failed-address names the queue as its tenant does, without the tenant's prefix. For a queue
//     of the tenant acme, the dead-letter address may also be written with that prefix.
//   - The traffic statistics count a dead letter as rejected or expired at its queue, and as a new message at the dead-letter
//     address.
//
// # Large messages
//
// The router aborts a large message not only when its sender stalls, but also when one of these conditions has lasted for
// stallTimeoutSeconds:
//
//   - The router to which it was first offered had no free worker, and no other worker has started to receive it.
//   - All links for large messages to the next router are in use.
//
// A router that stops answering for that long is left out, and only its receivers miss the message.
//
// A streamed reply for a client that does not read its replies blocks the service's link for stallTimeoutSeconds before it is
// released.
//
// # Memory quotas
//
// When a connection from another router has used half of its quota, the router holds back the busiest addresses and the large
// messages of that connection.
//
// # Auto-links
//
//   - If too many suspects (broker_journal.go) wait for their trial, those with the same defect as the refused message are
//     rejected without being sent.
//   - RabbitMQ 4 ends a link at an aborted message. An auto-link is then replaced without loss.
//   - While the broker is away, unsettled durable messages whose sender's connection has broken do not wait for it, because
//     the sender resends them. A message that waits for a multicast waypoint is treated like one in flight to the broker.
//   - An incoming auto-link ignores the filters of the address's receivers. A transacted receiver cannot have a filter if the
//     auto-link has one.
//   - When a consumer leaves a waypoint, the router keeps its prefetched messages for up to 3 s for the next consumer. A JMS
//     receiveNoWait on an empty waypoint can take 250 ms if the broker is at another interior router.
//
// # Senders that leave
//
// Package leftover decides which new links are held back for the messages of departed senders. These are its effects on links:
//
//   - A limited anonymous sender's messages to healthy addresses still arrive.
//   - On a link route, a new sender gets no credit while the broker's session window is closed, as in RabbitMQ's memory alarm.
//     Senders can still outrun a broker that is merely slow.
//   - Senders keep the credit that they already have, so the memory limit must allow for all that are connected at once.
//   - If memory runs out regardless, the router drops and counts the messages that a departing anonymous sender leaves beyond
//     the limit of their address.
//
// The jobs of departed senders slow their user's new senders to exchanges as well as to work queues. If those senders still
// leave more jobs:
//
//   - An anonymous sender's job is rejected with amqp:resource-limit-exceeded if its queue has a backlog or no worker, unless
//     the job is pre-settled.
//   - Eventually new senders get no credit at all, so anonymous senders reach no other address either. Workers that hold a job
//     are stopped last.
//
// Workers can still connect, and senders that have had their full credit keep getting it.
//
// The jobs of one queue hold back only the senders to that queue, but a user's anonymous senders count together. Several users
// who fill the memory together also stop the other users of their tenant. Outside tenants, the other users are only slowed
// until memory has nearly run out.
//
// # Qpid Dispatch
//
//   - A receiver at Dispatch that settles in large batches starts slowly, and one that stalls in the middle of a message can
//     block others.
//   - All receivers behind one Dispatch router share one redelivery quota.
//   - Dispatch lets a commit overtake the messages of its transaction, unless the client's own router is sluice.

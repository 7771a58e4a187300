package forward

// This file has no code. It records the special cases of forwarding that are intended, or at least accepted, and that the
// guide leaves out because users rarely have to act on them. The guide's limits.md has the numbers.
//
// # Address limits
//
// If an interior router refuses an edge router's address, the address works only within the edge router until there is room.
// An interior router that lacks memory leaves out remote addresses until a sender attaches to them, so anonymous senders and
// multicasts in transit can miss those addresses. It knows none of another router's addresses until their whole list fits
// into its memory.
//
// # Work queues
//
//   - unsettledTimeoutSeconds runs only for a worker's oldest job, so that prefetched jobs do not use it up. When two jobs in
//     a row have timed out, the worker loses all jobs that it holds.
//   - An anonymous sender whose credit is used up by waiting jobs cannot reach other addresses either. Jobs for a misspelt
//     address under the prefix of a work queue wait like any others, until their ttl ends.
//   - At an edge router, each queue at which anonymous senders have jobs waiting takes a link to the interior router. All
//     tenants share the limit on those links.
//   - An exchange gives its own outcomes, and copies nothing to a queue that has no worker.
//   - If a worker settles a job without an outcome, the job ends, and its sender gets no outcome either.
//   - A broker that feeds the address gets failed messages back, and applies its own rules to them.
//   - A job is not given up while an attached worker has not tried it, even if that worker never gives credit. The exceptions
//     are a worker whose last job has timed out, one that attaches during the job's last attempts, and busy workers beyond the first 16.
//   - A failed job passes up to 63 other jobs of its priority that wait for a busy worker. Behind more of them, its next
//     attempt can be 10 seconds late.
//   - If a worker attaches for each batch and releases its jobs, all but the first look like an unread prefetch, and are
//     offered again without a pause. Such a worker should fail jobs as modified with delivery-failed.
//   - Management does not check that a dead-letter address has a suitable section. Without one, jobs are rejected, and a
//     problem says why.
//   - A job that crashes a worker which runs several jobs at once can take the older ones with it to the limit on crashes.
//   - A broken connection between the producer's router and the worker's repeats all jobs that the worker holds.
//   - A job that is too large to be kept for another attempt is rejected, and does not become a dead letter.
//   - A dead letter keeps the property absolute-expiry-time, which JMS sets together with the ttl. The router ignores it, but
//     a broker or a JMS reader may discard the message for it, unless the broker's queue has an expiry address or the reader
//     has jms.localMessageExpiry=false.
//   - With acceptWhen: queued, a job that reaches the queue through an exchange is accepted by the exchange's own rules.
//   - An edge router cannot hand a streamed job over at its shutdown. Such a job becomes a dead letter, and may also be done.
//   - enableFallback, withoutReceiver: release and waypoints cannot be combined with workQueue.
//
// # Single active receiver
//
// Apart from a partition, two receivers can have messages at once in these cases:
//
//   - Receivers that attach at two routers at once are both active until the routers hear of each other, if that takes more
//     than a quarter of a second and two round trips.
//   - An edge router elects a receiver of its own once it has had no uplink for 5 s, or for 15 s if its interior router shut
//     down while the address had receivers at other routers.
//   - A receiver at an edge router keeps the jobs that it holds when the interior router stops, while a standby elsewhere gets
//     the same jobs. A second uplink does not prevent that.
//   - A new active receiver waits at most 5 s for the unsettled messages of a predecessor that is still attached.
//   - A receiver at a router without singleActive is always active.
//
// Turning singleActive on router by router under traffic can release or lose a few messages.
//
// # Polling consumers and transactions
//
// If a client other than Qpid JMS closes without having settled anything, its oldest message counts as modified with
// delivery-failed.
//
// A rollback redelivers only messages that arrived after the coordinator link attached. Earlier messages return to their
// sender as modified. ProtonJ2 and fe2o3-amqp attach that link at their first transaction, so their users have to begin a
// transaction before they give credit, or set redeliver. A streamed multicast returns to its sender at the first rollback, and
// pre-settled messages are not redelivered.
//
// A commit that needs a receiver waits for a consumer that is between two polls at the client's router. At another router,
// such a consumer counts as present for as long as messages would wait for it. Messages that are forwarded only after the
// commit are dropped early when the router shuts down.
//
// # Bursts and priority
//
// Messages that exceed a burst wait at the sender's router. When a worker appears elsewhere, the burst goes back to be shared.
// Addresses that get no bursts need one more round trip for a batch after a pause. An edge router does send their messages
// ahead while it shuts down, or if its interior router lacks the setting that forbids bursts.
//
// The messages of a burst are in flight. If a router or a connection on their way fails, they count as modified, or as dropped
// if they are pre-settled, although a receiver may still get them. If the only receiver closes and another attaches within a
// round trip, the new receiver can get the messages that were in flight out of order. singleActive prevents that.
//
// An urgent message may come too late to overtake a burst, the messages that an edge router sends ahead, or one small message
// on an idle path.
//
// # Slow subscribers
//
// multicastPatienceSeconds applies to a subscriber's whole backlog. Time spent on a message that is above 1 MiB or is still
// arriving does not count.
//
// # Topics
//
// For 3 s after a client subscribes in a mesh, its first message to each address waits until the subscription is in force.
// This does not cover link routes, routers that take over 2 s to answer, or routers that the message reaches only through a
// service or through another edge router's exchange.
//
// Messages for a shared subscription at an edge router pass through its interior router, which takes a round trip and can
// reorder them. If that router fails, the messages that it held are lost, and their senders get modified. The subscription
// keeps working within the edge router.
//
// The publishers of a JMS topic that has an out auto-link wait for a receiver. A router learns of the auto-link only when it
// has joined the mesh, so it needs an address section for the topic if publishers may connect sooner.
//
// An edge router passes all messages of anonymous senders to its interior router, without applying remote filters.

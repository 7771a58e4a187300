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
//   - At an edge router, each queue at which anonymous senders have jobs waiting takes a link to the interior router. All
//     tenants share the limit on those links.
//   - A job can be given up without having been tried by a worker that attaches during the job's last attempts, or by busy
//     workers beyond the first 16.
//   - Once the pause of a failed job is over, the job takes turns with the others. It passes up to 63 other jobs of its
//     priority that wait for a busy worker. Behind more of them, its next attempt can be 10 seconds late.
//   - Management does not check that a dead-letter address has a suitable section. Without one, jobs are rejected, and a
//     problem says why.
//   - A broken connection between the producer's router and the worker's repeats all jobs that the worker holds.
//   - With acceptWhen: queued, a job that reaches the queue through an exchange is accepted by the exchange's own rules.
//   - An edge router cannot hand a streamed job over at its shutdown. Such a job becomes a dead letter, and may also be done.
//   - At a shutdown, singleActive jobs and dead letters that have gone to another router are not taken back, because they
//     would be repeated out of order. That router inherits them, unless it is stopping too or Qpid Dispatch is on the way.
//   - An anonymous sender's job is queued even if the queue is full, but its outcome is delayed to slow the sender.
//
// # Message groups
//
//   - After a failure of a router or a line, the jobs that were under way may still run after another worker has repeated
//     them and gone on.
//   - The order holds among the jobs that one producer sends through one router. If the producer reconnects, the jobs that it
//     does not resend can be overtaken.
//   - An auto-link's job that fails repeatedly goes back to the broker, and its group goes on.
//
// # Single active receiver
//
//   - The standby that has been attached to the active receiver's router for longest takes over. Without one, a standby at
//     another router does.
//   - A receiver at a router whose configuration lacks singleActive is always active.
//   - Receivers that attach at two routers at once are both active until the routers hear of each other, if that takes more
//     than a quarter of a second and two round trips.
//   - When an interior router stops, a standby elsewhere gets the jobs that a receiver at one of its edge routers still holds,
//     even if the edge router has a second uplink.
//   - When the active receiver loses its role by the unsettled timeout, a transaction that holds one of its jobs is rolled
//     back. While a job is in a transaction, the longer of the unsettled timeout and the transaction timeout applies.
//
// # Polling consumers and transactions
//
// Messages do not wait for the next poll if memory is short, if the address has a fallback or withoutReceiver: release, or if
// it is a closest address with other receivers.
//
// If a client other than Qpid JMS closes without having settled anything, its oldest message counts as modified with
// delivery-failed.
//
// A rollback redelivers only messages that arrived after the coordinator link attached. A streamed multicast returns to its
// sender at the first rollback.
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
// An urgent message may also come too late to overtake one small message on an idle path.
//
// # Replies
//
//   - Once a reply has waited in vain for an unreachable router, later replies on the same connection do not wait for that
//     router again within a minute.
//   - The replies that are kept for a JMS temporary queue without a consumer may use a quarter of their service's memory
//     quota. Beyond that no more are accepted, and replies older than a minute are dropped. A kept reply that a later
//     consumer's selector does not match counts as lost. A reply above unboundBytes is not kept.
//   - Messages to the consumer of a JMS temporary queue are accepted on its behalf, like those to a JMS topic subscriber.
//
// # Topics
//
//   - A message crosses a connection between routers once for all plain subscribers and their selectors, and once more for
//     each matching wildcard subscription and shared subscription.
//   - A plain subscriber to one topic does not get the annotation x-opt-sluice.address.
//   - A message that cannot be parsed matches no filter.
//   - The router's attach echoes only the filters that it applies. Where filters apply, it offers the capabilities
//     AMQP_FILTEX_SQL_V1_0 and AMQP_FILTEX_PROP_V1_0.
//   - An edge router passes all messages of anonymous senders to its interior router, without applying remote filters.
//   - Time spent on a message that is still arriving does not count towards multicastPatienceSeconds.
//   - Messages for a shared subscription at an edge router pass through its interior router, which takes a round trip and can
//     reorder them. If that router fails, the messages that it held are lost, and their senders get modified. The subscription
//     keeps working within the edge router.
//   - A router learns that a JMS topic has an out auto-link only when it has joined the mesh, so it needs an address section
//     for the topic if publishers may connect sooner.
//   - Publishers wait while such a JMS topic has no receiver, so that the broker misses nothing. Other routers keep them
//     waiting for about 30 s after the auto-link is deleted, and for 24 hours after its router has become unreachable.
//   - A subscriber that falls behind again within multicastPatienceSeconds of catching up is skipped after only 1 to 2 s. If
//     another router cannot keep up, all subscribers there are skipped after two to four times that timeout.
//   - A streamed message that waits for a durable subscription holds up later ones for all subscribers.
//
// # Fallbacks
//
//   - A client can be the fallback receiver of an address by attaching with the source capability qd.fallback.
//   - A multicast message that was already bound to several receivers does not fall back.
//   - With redeliver, a fallback receiver gets the messages of a lost receiver before later ones.
//
// # Qpid Dispatch
//
//   - At an edge router behind Dispatch, the first sender to a multicast address or topic without remote receivers waits 0.2 s.
//   - A reply from a Dispatch router can overtake the announcement of a new subscription.
//   - A multicast above about 32 MiB is rejected if it matches several subscriptions behind a Dispatch neighbour.

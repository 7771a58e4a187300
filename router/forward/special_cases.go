package forward

// This file has no code. It records behaviour at the edges of the rules in the guide, on which users need not act.
//
// Work queues
//
//   - A paused job is passed by other jobs. Once its pause is over, it takes turns with them.
//   - At a closest work queue, a failed job waits for a nearer worker that has not refused it, even if that worker is busy.
//     The prefetched jobs of a worker that restarts therefore stay with the other workers at its site.
//
// Senders that leave
//
//   - When a connection breaks while its address is full, the newest unsettled messages are discarded, since their sender
//     resends them. Non-persistent JMS messages are kept, because JMS does not resend those.
//
// Replies
//
//   - A sender that attaches to a reply address at an unreachable router waits up to 5 s for that router. Later replies on the
//     same connection do not wait for it again within a minute.
//   - The replies that are kept for a JMS temporary queue without a consumer may use a quarter of their service's memory
//     quota. Beyond that no more are accepted, and replies older than a minute are dropped. A kept reply that a later
//     consumer's selector does not match counts as lost. The size limit for a kept reply is 128 KiB or unboundBytes.
//   - Messages to the consumer of a JMS temporary queue are accepted on its behalf, like those to a JMS topic subscriber.
//
// Topics
//
//   - A message crosses a connection between routers once for all plain subscribers and their selectors, and once more for
//     each matching wildcard subscription and shared subscription.
//   - A plain subscriber to one topic does not get the annotation x-opt-sluice.address.
//   - A message matches no filter if it cannot be parsed, or if the sections before its body are too large.
//   - The router's attach echoes only the filters that it applies. Where filters apply, it offers the capabilities
//     AMQP_FILTEX_SQL_V1_0 and AMQP_FILTEX_PROP_V1_0.
//
// Fallbacks
//
//   - A client can be the fallback receiver of an address by attaching with the source capability qd.fallback.
//   - A multicast message that was already bound to several receivers does not fall back.
//   - With redeliver, a fallback receiver gets the messages of a lost receiver before later ones.
//
// Qpid Dispatch
//
//   - At an edge router behind Dispatch, the first sender to a multicast address or topic without remote receivers waits 0.2 s.
//   - A reply from a Dispatch router can overtake the announcement of a new subscription.
//   - A multicast above about 32 MiB is rejected if it matches several subscriptions behind a Dispatch neighbour.

// Package totalorder makes routers agree on the order of streamed messages that have several destinations.
//
// Such a stream moves at the pace of its slowest receiver, and occupies the links where it has begun. Two
// of them would deadlock if each began where the other waits. So a stream is queued at a receiver only
// when it has a number, and every address takes streams in the order of their numbers. This is Skeen's
// total-order multicast, after a first round in which the stream holds nothing:
//
//	up    HERE  the stream waits at a Turnstile for each of its receivers behind this link
//	down  ASK   that is so everywhere
//	up    BID   the highest number that these turnstiles propose
//	down  GO    the highest of all, which is final
//
// The root is the first router at which the stream has several destinations. The second round needs only
// flow frames, which never wait, so every bid becomes final. A numbered stream has its head everywhere,
// and waits only for its sender, its receivers and lower numbers.
//
// The package has no goroutines, locks or clock. Times are nanoseconds, and come from the caller.
//
// # Between routers
//
// Routers that take part offer the connection capability sluice.turns. The root gives the stream a random id in the
// annotation x-opt-qd.turn, and sends it on to other routers at once. Each Signal is the flow property sluice.turn on
// the stream's link: a list of id (ulong), number (ulong), verb (uint) and unordered (boolean). The property
// sluice.probes of older routers is ignored.
//
//   - A turnstile lets the lowest (number, id) pass once that is final. A stream that has not bid is in nobody's way,
//     and a complete one always passes. Until GO, a stream takes no place in a window, and does not count towards the
//     marks of a multicast address.
//   - At a balanced address, a stream enters the turnstile when a worker has credit, and the next one passes when a
//     worker has begun it. If other routers have workers too, it waits for an idle one.
//   - A numbered stream that no worker has begun for two sweeps is recalled when a worker elsewhere has credit. It
//     keeps its number, and its old place: the router that has recalled it delays the abort of the returned transfer,
//     and until then later streams wait at that turnstile. So it has a worker to come back to.
//   - A recalled stream enters the turnstile of its new router. If that bids no higher than its number, it is in order
//     again, and gives up the old place. Otherwise it takes only a worker without another stream, and may be recalled again.
//   - If the last worker at a stream's place leaves or is no longer routed to, later streams may have begun at all
//     the others. Only a new worker or an abort ends that cycle, so the stall timeout applies to every stream that has
//     left its place and has no new one.
//   - Where the stream is complete or aborted, the router dismisses each signal and keeps no state. A next router with
//     a single destination then treats it as any other stream.
package totalorder

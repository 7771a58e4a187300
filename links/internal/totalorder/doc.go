// Package totalorder makes routers agree on the order of streamed messages that have several destinations. In this package,
// a "stream" is such a message: one that is forwarded while it is still arriving.
//
// A stream moves at the pace of its slowest receiver, and occupies every link on which it has begun. Two streams would
// deadlock if each began on a link that the other is waiting for. A stream is therefore queued for a receiver only after it
// has been given a sequence number, and the Turnstile (the sequencer) of every address admits streams in the order of their
// numbers. The algorithm is Skeen's total-order multicast, preceded by a round in which the stream blocks no other stream:
//
//	up    HERE  the stream has entered the sequencer of each of its receivers behind this link
//	down  ASK   that is true at all routers, so they may propose numbers
//	up    BID   the highest number that the sequencers behind this link propose
//	down  GO    the highest of all proposals, which is the final number
//
// "Up" is towards the root, the first router at which the stream has several destinations. HERE is the first round, and ASK,
// BID and GO are the second. The second round needs only flow frames, which are not subject to flow control, so every
// proposal becomes final. The beginning of a numbered stream has reached all its routers, and the stream waits only for its
// sender, its receivers, and streams with lower numbers.
//
// The package has no goroutines, locks or clock. The caller serializes calls and supplies times, in nanoseconds.
//
// # Between routers
//
// Sluice routers take part, and Qpid Dispatch does not. The root gives the stream a random id in the
// annotation x-opt-qd.turn, and forwards it to other routers at once. Each Signal is sent as the flow property sluice.turn
// on the stream's link. It is a list of id (ulong), number (ulong), verb (uint) and unordered (boolean).
//
// In the following rules, a worker is a receiver of an address that delivers each message to only one receiver.
//
//   - A sequencer admits the stream with the lowest (number, id) once that number is final. A stream that has not bid blocks
//     no other stream, and a complete message is always admitted. Until GO, a stream takes no slot in the window of a next
//     hop, and does not count towards the watermarks of a multicast address.
//   - At a balanced address, a stream enters the sequencer when a worker has credit, and the next stream is admitted when a
//     worker has begun this one. If other routers have workers too, the stream waits for an idle worker.
//   - A numbered stream that no worker has begun for two sweeps (the periodic checks of an address) is recalled when a
//     worker elsewhere has credit. It keeps its number, and a placeholder keeps its old position: the router that has
//     recalled it delays the abort of the returned transfer, and later streams wait at the old sequencer until that abort.
//     The stream therefore has a worker to come back to, unless the last worker there leaves (see below).
//   - A recalled stream enters the sequencer of its new router. If that sequencer bids no higher than the stream's number,
//     the stream is in order again and gives up its old position. Otherwise it goes only to a worker that has no other
//     stream, and may be recalled again.
//   - If the last worker at a stream's position leaves, or is no longer routed to, later streams may already have begun at
//     all other workers. Only a new worker or an abort ends that cycle, so the stall timeout applies to every stream that
//     has left its position and has no new one.
//   - A router at which the stream is complete or aborted keeps no state for it, and answers each signal with
//     Signal.Dismiss. A next router at which the stream has a single destination then stops ordering it.
package totalorder

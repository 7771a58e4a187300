package links

// This file has no code. It records the special cases of flow control that are intended, or at least accepted, and that the
// guide leaves out because users rarely have to act on them. The guide's limits.md has the numbers.
//
// # Large messages
//
// The router aborts a large message when one of these conditions has lasted for stallTimeoutSeconds:
//
//   - The message blocks other messages, or is a multicast with remote receivers, and its sender has added less than 4 KiB.
//   - The router to which it was first offered had no free worker, and no other worker has started to receive it.
//   - All 2,000 links for large messages to the next router are in use. The message needs one link for each wildcard and
//     shared subscription behind that router.
//
// A router that stops answering for that long is left out, and only its receivers miss the message.
//
// # Memory quotas
//
// When a connection from another router has used half of its quota, the router holds back the busiest addresses and the large
// messages of that connection.
//
// # Blocked links and windows
//
// Replies for a client that does not read them are released once too many have accumulated. A streamed reply first blocks the
// service's link for stallTimeoutSeconds.
//
// A receiver's drain can take 0.5 s plus four round trips, because the router first fetches messages for it from other routers
// and from auto-links.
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
// # Jobs of senders that leave
//
// A sender's unfinished jobs are charged to its user when it leaves. Near the user's limit, the user's new senders to work
// queues and exchanges slow down. Beyond the limit, they wait at any queue that has a backlog. If they still leave more jobs:
//
//   - An anonymous sender's job is rejected with amqp:resource-limit-exceeded if its queue has a backlog or no worker, unless
//     the job is pre-settled.
//   - Eventually new senders get no credit at all, so anonymous senders reach no other address either. Workers that hold a job
//     are stopped last.
//
// No waiting job is dropped, workers can still connect, and senders that have had their full credit keep getting it.
//
// The jobs of one queue hold back only the senders to that queue, but a user's anonymous senders count together. Several users
// who fill the memory together also stop the other users of their tenant. Outside tenants, the other users are only slowed
// until memory has nearly run out.

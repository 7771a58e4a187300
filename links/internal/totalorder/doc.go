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
package totalorder

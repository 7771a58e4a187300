// Package reattach puts new address rules into force for addresses in use.
//
// Limits apply at once. A new distribution, fallback or phase needs a new forward.Address, to which all
// links must attach again. "sluice manage reattach" takes all routers through three steps together:
//
//	Stop    Senders are drained, and new attaches wait, as do the messages of
//	        anonymous senders. The command repeats this step until no router has another message left.
//	Switch  The address is replaced, and its clients are disconnected. Edge links and outgoing auto-links
//	        are detached. Messages that still come from other routers wait.
//	Resume  After the receivers have had time to return, senders and incoming auto-links attach.
//
// Resume without Switch abandons the change. A router does that itself if the command stops sending requests. A router
// switches by itself if the address is idle and no client can notice (swap.go).
//
// Clients see these special cases:
//
//   - Other addresses of a disconnected receiver keep their messages as for a polling consumer. They expect the receiver back for
//     10 s, or for 2 s if a broker feeds them or they have JMS subscribers. Reply addresses do not wait, nor do addresses with a
//     fallback or "withoutReceiver: release", nor closest addresses at an edge router.
//   - A JMS consumer gets again what it had prefetched, including the job on which it was working.
//   - The two seconds for which senders wait are too short for a subscriber that first waits for a sender of its own.
//   - If the change is abandoned, senders are still disconnected. They are only detached if messages wait for a receiver on the
//     same connection.
//   - Anonymous senders stay attached. Brokers and the sluice commands are not disconnected; their links end with
//     amqp:link:detach-forced. A pre-settled sender that ignores the drain gets that error before it is disconnected.
package reattach

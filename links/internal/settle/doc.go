// Package settle decides what becomes of a message: whether it is retried, given back to its address, reported to its
// sender, or counted as lost. Its functions are pure. Package links collects their inputs and acts on their results.
//
//	what has happened                      function        result
//	the receiver has given a state         OnDisposition   an Action
//	its link has ended without one         OnLinkEnd       an Action
//	the sender has settled first           NeedsOutcome    whether to go on waiting
//	an outgoing delivery has ended         OnEnd           a Verdict: whom to tell, and what to count
//	a message is dropped at its address    OnDrop          a Verdict
//
// The table is in retry.go, verdict.go and fate.go. In each switch, the first case that applies decides. The other files read
// and write the outcomes that routers exchange.
package settle

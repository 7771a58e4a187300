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
// switches by itself if the address is idle and no client can notice (handover.go).
package reattach

// Package pending holds the messages that cannot be routed yet.
//
//	Receiver ─► resolve ─► address
//	             ▲   │ not yet
//	             │   ▼
//	             Queue
//
// A feature that has to delay messages makes a Queue for one connection and one address, with a reason. It only adds
// messages and takes them out again. The queue applies the rules that hold wherever a message waits:
//
//   - Messages leave by priority, and then in order.
//   - A message is dropped when its ttl runs out, or when its sender aborts it.
//   - Messages stay on the account of their link, whose credit bounds them.
//   - A link that ends stays known until its last message has been routed (AfterLast).
//   - Management shows the reason (ReasonOf).
//
// Everything is guarded by the lock of the senders' connection, also after that has closed.
package pending

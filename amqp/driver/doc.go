// Package driver moves the bytes of one connection between a socket and the
// state in package transport.
//
// On Linux a Driver has no goroutine while it waits: it is parked at its socket (polled_linux.go), and an event loop reads
// small batches for it (loop_linux.go). It gets a goroutine that reads while it is busy or has to wait for something else,
// and on any other net.Conn it always has one (reader.go). While the socket does not take what is to be
// written there is a second one, which writes. The lock of the Driver guards everything of
// the connection: transport.Conn, sessions and link endpoints. All frames of one read are
// handled under one hold of it.
//
//	reader ─► lock ─► Consume frames ─► inbox ─► Encode ─► unlock ─► writev
//	                       │                                           │ full?
//	                       ▼ touched connections                       ▼
//	               kick each: TryLock ─► inbox ─► Encode ─► writev   writer
//
// Writes are sized to the rate of the link, so that little waits in the socket (pacer.go).
//
// TLS and WebSocket transform bytes in memory, on top of the same reads and writes (layered.go).
// tls_input.go bounds the memory that crypto/tls keeps.
//
// A step of SASL that takes long is found out by the reader without the lock; another
// goroutine reads the socket meanwhile (ahead.go).
//
// Whoever has caused work on another connection does that work, after its own
// lock is released: it kicks the other Driver. A Driver whose lock is held by
// somebody else is not waited for: the holder looks for more work before and
// after it unlocks. No goroutine ever holds two Drivers' locks, none blocks on a
// peer's socket while it serves others, and at low rates a message crosses the
// router on one goroutine without a hand-over.
//
// A goroutine that has served others for long (maxRounds) leaves the rest of that work to a
// new one, and reads again. Another short one serves a connection that gets work from a
// place without a Driver's lock (transport.Conn.Wake).
package driver

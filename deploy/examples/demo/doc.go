// Demo shows backpressure and failover in a mesh of three embedded routers. "make demo" runs it.
//
//	                  ┌─ paris ── order worker, report worker
//	producers ── shop ┤     │
//	                  └─ rome ─── order worker
//
// The routers and their clients run in this process, and connect over TCP on free loopback ports.
// The clients count the messages, and the routers' metrics give the memory. No files are written.
package main

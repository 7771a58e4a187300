// Command bench measures a router from outside: what a message costs it, how
// fast it is, what it needs for many connections and links.
//
// The binary is started anew for every row, on a port of its own on loopback.
// Beside it, in the same run, a bare TCP relay carries as many bytes, and the
// least that can forward frames (the floor) carries as many messages, once with
// as much credit as the router grants and once with more (the wide floor):
// ratios to these hold from machine to machine where absolute figures do not.
// With -other the rows are run against another router, too.
//
// The realistic workloads (workloads.go) run first. They send complete, varied
// messages through clients that both send and receive, in AMQP or the NATS
// protocol, to sluice and to each server named by a flag (servers.go). The
// AMQP clients of the rows with large messages use go-amqp (client_goamqp.go).
//
// The growth rows (growth.go) compare small deployments with large ones.
//
// The load is made here, in few lines over the frames of amqp/frames; a small
// message takes it about 0.6 µs. All processes that are started end with this
// one.
package main

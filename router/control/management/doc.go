// Package management is the management agent: it answers requests at
// $management, in the messages of the AMQP management draft as the tools of Qpid
// Dispatch use them.
//
//	$management ─┐             ┌─ QUERY, READ, CREATE … on entities ─► Router
//	             ├─► decode ─► Desk                                      │
//	L$management ┘             └─ GET-… on the schema, GET-LOG           │
//	                                      │                             │
//	reply-to ◄─ Replies ◄─ reply ◄────────┴──────────── rows ◄───────────┘
//
// A Desk answers one request with one reply, both as bytes; it starts nothing
// and knows no links. An Agent is a client of the router through package
// service: it brings requests to the Desk, one at a time, and sends replies.
//
// What there is to manage it sees as a Router: views of live state, which it
// asks for one by one and only for the rows that are wanted, so that no lock is
// held for longer than one of them takes; and configuration, of which package
// schema knows the rules.
//
// A QUERY takes one list of the entities (list.go), filters, sorts and limits it
// (selection.go), and continues it for the client's next page (cursor.go). What is
// kept between requests is bounded and counts against the memory limit (retained.go).
//
// These operations serve sluice's own commands, console and routers, and GET-OPERATIONS does not list them:
//
//	GET-LOGINS       The reply is a JSON string with each connection's user, host, vhost, groups and listener.
//	                 It needs the right to make changes.
//	GET-ATTESTATION  The body is [nonce, bare request], the reply [certificate, signature]. See site_access.go.
//	GET-ANNOTATIONS  With the property sluice.origin-of, the reply is [user, peer] of a client's request. See origin.go.
//	GET-PROBLEM-GROUPS
//	                 It sorts and groups the problem reports in its body for the console. See problem_groups.go.
//	GET-TRACE        The body is a map with address, and optionally message (encoded), anonymous, user and limit.
//	                 The reply has result (JSON), or state and questions. The client sends each {question} to its
//	                 router, then {state, answers} to the first one; an answer is {answer} or {failure, status}.
//	REATTACH         The type is router.address, the body a list of addresses, and the property step is list, stop,
//	                 switch or resume. The reply to list has pending and exchanges, that to stop what is left of
//	                 each address. It needs the right to make changes. See package reattach. If the body names
//	                 addresses, the reply to list also has jobs, the number of jobs that a switch would drop.
//
// Replies wait for the credit of those who have asked. They have a bound in
// number and bytes for each address that replies go to and for all, so that who
// does not read costs himself.
package management

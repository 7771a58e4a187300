// Package trace follows a message through the mesh without sending it, for the management operation GET-TRACE.
//
// Each router knows only its own part of the path, so a trace is a tree of Steps that grows in rounds:
//
//	client ── query ──► first router ── state, questions ──► client ── question ──► other routers
//	                         ▲                                                           │
//	                         └────────────── state, answers ◄── client ◄─────────────────┘
//
// The first router decides which routers to ask, joins the answers and judges the result (walk.go, judge.go). The client only
// carries opaque strings. So no router keeps state or waits for another one, each question is subject to the client's
// own rights at management, and the command and the console share all logic and wording.
//
// Package pathfinder fills in the steps of one router.
package trace

// Package console is a web page that shows what goes on in a mesh of routers. It is a client like others: it asks for
// everything by AMQP management over a WebSocket, with the rights of the user who is logged in. What is here are its
// files, which are part of the binary and know nothing.
//
//	index.html ─► app.js ─► views/*.js ─► table.js, links.js                what is shown
//	                │                        │
//	                │                        ├─► markdown.js                the guide, which the router serves below guide/
//	                │                        └─► dom.js, words.js           elements, and numbers in words
//	                ├─► problems.js ─► triage.js                            problems, which the router sorts and groups
//	                ├─► traffic.js ─► dispatch.js, history.js               counts and rates, for chart.js
//	                └─► management.js ─► amqp.js ─► WebSocket               requests, and an AMQP client
package console

// Package recollection keeps a list of the durable subscriptions on the disk of a router that has a directory. If the router starts while
// it cannot reach the mesh, the publishers of those subscriptions wait as they would have before, and all others do not
// (forward/topic_isolation.go).
//
// The file is ID.subscriptions. It is first written when the router has learnt the subscriptions of the mesh, even if there are none,
// because a router without the file knows nothing. It is JSON:
//
//	{"version": 1, "subscriptions": [HIDDEN ADDRESS, ...]}
package recollection

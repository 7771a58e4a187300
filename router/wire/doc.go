// Package wire has the names that sluice routers use between each other beyond the protocol of Qpid Dispatch, whose names
// are in package qd. The annotations and flow properties that only package links reads are declared there.
//
// Each name is followed by the first release that knows it. A mesh may mix releases, so a name never changes
// its value or its meaning.
package wire

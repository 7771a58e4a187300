// Package platform hides the differences between Unix and Windows that only the commands meet: the shell and its quoting, the
// console, and the error numbers of a client's socket.
//
// Package files has the locks and the private files.
package platform

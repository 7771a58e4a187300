// Package messagecmd has the commands that send, receive or follow messages: send, receive, request, reply, bench,
// tap and trace.
package messagecmd

// Package confirm has the wire format in which either end of an edge connection asks the other to confirm new
// subscriptions (links/fence.go). The question is an unsettled message, and its outcome is the answer.
package confirm
